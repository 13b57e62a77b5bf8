package snapshot

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// Objects lists every object that was read, with a digest of what the model
// reads of it: wherever an object comes from, the digest is the same as long as
// nothing changed that could matter. With contents, what the model reads goes
// with it for the kinds that people write, mesh config and istiod excepted.
// Sorted by kind, namespace, name and cluster.
func (s *Snapshot) Objects(contents bool) ([]result.Object, error) {
	return s.ObjectsSince(&Snapshot{}, nil, contents)
}

// ObjectsSince is Objects for a mesh that shares tables with another one, whose objects
// are known with the same contents.
func (s *Snapshot) ObjectsSince(base *Snapshot, known []result.Object, contents bool) ([]result.Object, error) {
	return s.objects(base, &digester{contents: contents, known: known})
}

// ObjectsBefore is like Objects with contents, for a mesh that is compared only with head, by head.ObjectsSince.
// It omits the digests in the tables that they share, because those objects are known to be equal.
func (s *Snapshot) ObjectsBefore(head *Snapshot) ([]result.Object, error) {
	return s.objects(head, &digester{contents: true, omitsShared: true})
}

func (s *Snapshot) objects(other *Snapshot, d *digester) ([]result.Object, error) {
	for name, cluster := range s.Clusters() {
		d.cluster(cluster, other.In(name))
	}
	slices.SortStableFunc(d.objects, compareObjects)
	return d.objects, d.err
}

func (d *digester) cluster(s, base *Snapshot) {
	d.istiods = map[Key]bool{}
	d.credentials = s.Credentials
	count := 0
	for _, t := range s.Tables() {
		for range t.All() {
			count++
		}
	}
	d.objects = slices.Grow(d.objects, count)
	before := base.Tables()
	alike := tableOf(&s.Istiods).shares(tableOf(&base.Istiods))
	for i := range s.Istiods {
		d.istiods[s.Istiods[i].Key()] = true
	}
	var digested []func() *digester
	for i, t := range s.Tables() {
		shared := alike && t.shares(before[i])
		if shared && !d.omitsShared {
			d.take(t, d.known)
			continue
		}
		digested = append(digested, background.Start(func() *digester {
			part := &digester{contents: d.contents, istiods: d.istiods, credentials: d.credentials, omitsDigests: shared}
			t.digest(part)
			return part
		}))
	}
	for _, part := range digested {
		d.objects, d.err = append(d.objects, part().objects...), cmp.Or(d.err, part().err)
	}
}

// Digest returns the digest that Objects lists for an istiod.
func (i *Istiod) Digest() string {
	var d digester
	d.row(&i.Meta, i)
	return d.last().Digest
}

func compareObjects(a, b result.Object) int { return xdslist.CompareObjects(&a, &b) }

// take adds a table's objects of those that are known.
func (d *digester) take(t Table, known []result.Object) {
	next := 0 // both lists have the same order, so a search is rarely needed
	_, workloads := t.(table[Workload, *Workload])
	_, callers := t.(table[Caller, *Caller])
	for meta := range t.All() {
		if workloads && d.istiods[meta.Key()] || callers && meta.Kind == effect.Canary {
			continue
		}
		found := next < len(known) && known[next].Ref == meta.Ref()
		if !found {
			next, found = slices.BinarySearchFunc(known, result.Object{Ref: meta.Ref()}, compareObjects)
		}
		if found {
			d.objects, next = append(d.objects, known[next]), next+1
		}
	}
}

type digester struct {
	contents bool
	istiods  map[Key]bool // Deployments that are told as istiods, not as workloads
	objects  []result.Object
	err      error // the first

	known        []result.Object // of the other mesh; see ObjectsSince
	omitsShared  bool            // see ObjectsBefore
	omitsDigests bool
	credentials  *credential.Known
}

// row adds a row of any table.
func (d *digester) row(meta *Meta, row any) {
	switch r := row.(type) {
	case *Namespace:
		if !r.Implied {
			d.keep(meta, r)
		}
	case *Workload:
		if !d.istiods[meta.Key()] {
			d.keepWorkload(r)
		}
	case *Pod:
		d.add(meta, r)
		d.last().Assumed = r.Assumed
		d.last().Moved = r.Moved
		d.own(r.Owner.Kind, r.Owner.Name)
		if r.Provenance != nil && r.Owner.Kind == "StatefulSet" {
			d.last().Subdomain = new(r.Subdomain)
		}
	case *EndpointSlice:
		d.add(meta, r)
		d.last().Assumed = r.Assumed
		if r.Service != "" {
			d.own("Service", r.Service)
		}
	case *ConfigMap:
		if meta.Name == CNIConfigMap { // changes to the mesh config are reported as settings
			d.keep(meta, r)
		} else {
			d.add(meta, r)
		}
	case *Istiod:
		d.add(meta, r.digested())
	case *Caller:
		if meta.Kind != effect.Canary { // it is also a Generator
			d.keep(meta, r)
		}
	case *Generator:
		d.keep(meta, struct{ Spec json.RawMessage }{json.RawMessage(r.Spec)})
	case *Routing:
		d.keep(meta, r)
	case *Scaler, *Budget, *Config[*flowcontrolv1.FlowSchemaSpec], *Config[*flowcontrolv1.PriorityLevelConfigurationSpec]: // they change nothing that istiod sends
	case *Unmodelled:
		d.keepUnmodelled(r)
	case interface{ spec() any }:
		d.keepConfig(meta, r.spec(), r)
	default: // of what istiod is and of nodes nobody asks for the content
		d.add(meta, r)
	}
}

// keepWorkload omits the templates that older snapshots and reports lack, because those must equal the mesh that they came from.
func (d *digester) keepWorkload(w *Workload) {
	digested := *w
	if w.Kind == "CronJob" || w.isScaledToZeroByOwner() {
		digested.Template = nil
	}
	d.keep(&w.Meta, &digested)
	d.own(w.Owner.Kind, w.Owner.Name)
	if d.contents && w.Kind == "CronJob" && w.Template != nil {
		d.last().Template = d.encode(&w.Meta, w.Template)
	}
}

// own names the owner of the object that was added last, which is in its
// namespace; an empty kind: it has none.
func (d *digester) own(kind, name string) {
	if o := d.last(); kind != "" {
		o.Owner = result.Ref{Kind: kind, Namespace: o.Namespace, Name: name, Cluster: o.Cluster}
	}
}

// add digests a row; where it was read from is not part of its JSON.
func (d *digester) add(meta *Meta, row any) (encoded json.RawMessage) {
	o := result.Object{Ref: meta.Ref(), Assumed: meta.Annotations[AssumedAnnotation] == "true"}
	if p := meta.Provenance; p != nil {
		o.Manifest = result.Ref{Kind: p.Manifest.Kind, Namespace: o.Namespace, Name: p.Manifest.Name, Cluster: o.Cluster}
	} else {
		o.InFiles = o.Assumed && o.Source.File != "" && !meta.Placeholder()
	}
	d.objects = append(d.objects, o)
	if d.omitsDigests {
		return nil
	}
	encoded = d.encode(meta, row)
	d.last().Digest = digestOf(encoded)
	if unmasked := d.credentials.RevealJSON(encoded); unmasked != nil {
		d.last().UnmaskedDigest = digestOf(unmasked)
	}
	return encoded
}

func digestOf(encoded []byte) string {
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:8])
}

func (d *digester) encode(meta *Meta, row any) json.RawMessage {
	text, err := json.Marshal(row)
	if err != nil && d.err == nil {
		d.err = fmt.Errorf("cannot compute the digest of %s %s/%s: %w", meta.Kind, meta.Namespace, meta.Name, err)
	}
	return text
}

// keep adds a row whose content is told.
func (d *digester) keep(meta *Meta, row any) {
	text := d.add(meta, row)
	if d.omitsDigests {
		text = d.encode(meta, row)
	}
	if d.contents {
		d.last().Content = text
	}
}

// spec is for what reads rows of any kind.
func (c *Config[S]) spec() any { return c.Spec }

// keepConfig adds a configuration whose content is told.
func (d *digester) keepConfig(meta *Meta, spec, row any) {
	message, isMessage := spec.(proto.Message)
	if !isMessage || !d.contents {
		d.keep(meta, row)
		return
	}
	d.add(meta, row)
	text, err := contentOf(meta, message)
	if err != nil && d.err == nil {
		d.err = fmt.Errorf("cannot encode %s %s/%s: %w", meta.Kind, meta.Namespace, meta.Name, err)
	}
	d.last().Content = text
}

// keepUnmodelled adds an object whose content is told as it was written.
func (d *digester) keepUnmodelled(o *Unmodelled) {
	d.add(&o.Meta, o)
	if !d.contents || o.Spec == "" {
		return
	}
	text, err := json.Marshal(struct {
		Labels, Annotations map[string]string `json:",omitempty"`
		Spec                json.RawMessage
	}{o.Labels, o.Annotations, json.RawMessage(o.Spec)})
	if err != nil && d.err == nil {
		d.err = fmt.Errorf("cannot encode %s %s/%s: %w", o.Kind, o.Namespace, o.Name, err)
	}
	d.last().Content = text
}

// last is the object that was added last.
func (d *digester) last() *result.Object { return &d.objects[len(d.objects)-1] }
