package plugin

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"
)

// completedTypes are offered as the start of TYPE/NAME.
var completedTypes = []string{"cronjob/", "deploy/", "ds/", "job/", "pod/", "sts/", "svc/"}

// clusterWorkloads completes NAME, TYPE/NAME or NAMESPACE/NAME from the cluster.
func (g *global) clusterWorkloads(ctx context.Context, prefix string) []string {
	// The injector adds this label to the pods of sidecars and gateways.
	const injected = "service.istio.io/canonical-name"
	first, _, qualified := strings.Cut(prefix, "/")
	switch kind := workloadType(first); {
	case !qualified:
		return append(g.objectNames(ctx, "", "pod", g.kubectlNamespace(), injected), completedTypes...)
	case kind != "":
		return g.objectNames(ctx, first+"/", kind, g.kubectlNamespace(), "")
	}
	return append(g.objectNames(ctx, first+"/", "deployment", first, ""), g.objectNames(ctx, first+"/", "pod", first, injected)...)
}

// clusterHosts returns the Services of the current namespace, all Services as NAME.NAMESPACE, and the hosts of ServiceEntries.
func (g *global) clusterHosts(ctx context.Context) []string {
	hosts := g.objectNames(ctx, "", "service", g.kubectlNamespace(), "")
	for _, svc := range g.listMetadata(ctx, "service", "", "") {
		hosts = append(hosts, svc.Name+"."+svc.Namespace)
	}
	config, err := g.restConfig()
	if err != nil {
		return hosts
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return hosts
	}
	resource := schema.GroupVersionResource{Group: "networking.istio.io", Version: "v1", Resource: "serviceentries"}
	entries, err := client.Resource(resource).List(ctx, metav1.ListOptions{Limit: completionLimit})
	if err != nil {
		return hosts
	}
	for _, entry := range entries.Items {
		declared, _, _ := unstructured.NestedStringSlice(entry.Object, "spec", "hosts")
		hosts = append(hosts, declared...)
	}
	return hosts
}

// objectNames returns the names of a kind's objects, each after a qualifier.
func (g *global) objectNames(ctx context.Context, qualifier, kind, namespace, selector string) (names []string) {
	for _, object := range g.listMetadata(ctx, kind, namespace, selector) {
		names = append(names, qualifier+object.Name)
	}
	return names
}

// listMetadata lists the objects of a lowercase kind. It returns nothing on any error, because a shell cannot show one.
func (g *global) listMetadata(ctx context.Context, kind, namespace, selector string) []metav1.PartialObjectMetadata {
	config, err := g.restConfig()
	if err != nil {
		return nil
	}
	client, err := metadata.NewForConfig(config)
	if err != nil {
		return nil
	}
	group := appsv1.SchemeGroupVersion
	switch kind {
	case "pod", "service", "namespace":
		group = corev1.SchemeGroupVersion
	case "job", "cronjob":
		group = batchv1.SchemeGroupVersion
	}
	options := metav1.ListOptions{LabelSelector: selector, Limit: completionLimit}
	list, err := client.Resource(group.WithResource(kind+"s")).Namespace(namespace).List(ctx, options)
	if err != nil {
		return nil
	}
	return list.Items
}

// completeFrom returns the names that start with a prefix, within completionTimeout.
func completeFrom(cmd *cobra.Command, prefix string, list func(context.Context) []string) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmp.Or(cmd.Context(), context.Background()), completionTimeout)
	defer cancel()
	names := slices.DeleteFunc(list(ctx), func(name string) bool { return !strings.HasPrefix(name, prefix) })
	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) == 1 && strings.HasSuffix(names[0], "/") {
		return names, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
