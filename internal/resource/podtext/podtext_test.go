package podtext

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// strong lists the addresses that are not weak, as "scheme host port".
func strong(addresses []Address) string {
	var list []string
	for _, a := range addresses {
		if !a.Weak {
			list = append(list, strings.TrimSpace(fmt.Sprint(a.Scheme, " ", a.Host, " ", a.Port)))
		}
	}
	return strings.Join(list, ", ")
}

func inContainer(c corev1.Container) []Address {
	return InPod(&corev1.PodSpec{Containers: []corev1.Container{c}}, nil, "shop")
}

func TestArguments(t *testing.T) {
	for text, want := range map[string]string{
		"jdbc:postgresql://user:secret@db/app?ssl=true": "tcp db 0",
		"amqp://me:12/a.b@queue:5672":                   "tcp queue 5672",
		"https://registry.example/@scope":               "https registry.example 443",
		"user:secret@tcp(db.data:3306)/app":             "db.data 3306",
		"--brokers=a.data:9092,b.data:9092":             "a.data 9092, b.data 9092",
		"--redis-host cache worker":                     "cache 0",
		"dns:///Cart.shop.:80":                          "grpc cart.shop 80",
		"${URL:-http://cart}":                           "http cart 80",
		"--docs=https://a.example --docs=http://docs":   "http docs 80",
		"--mode cache":                                  "",
		"--cors-origin=http://web":                      "",
		"--topic orders.shop postgres:16 s3://cart":     "",
		"http://cart.$(UNKNOWN):80":                     "",
	} {
		if got := strong(inContainer(corev1.Container{Args: []string{text}})); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestAttachedOptionValue(t *testing.T) {
	found := inContainer(corev1.Container{Args: []string{"mysqldump -hdb.data"}})
	if !slices.Contains(found, Address{Host: "db.data", Place: Args, Weak: true}) {
		t.Errorf("got %v", found)
	}
}

func TestVariables(t *testing.T) {
	env := []corev1.EnvVar{
		{Name: "NS", ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.namespace"}}},
		{Name: "CART", Value: "http://cart.$(NS):8080/secret"}, {Name: "DB_HOST", Value: "db"}, {Name: "DB_PORT", Value: "5432"},
		{Name: "NO_PROXY", Value: "a.shop,b.shop"}, {Name: "MODE", Value: "cache"}, {Name: "BOMB", Value: "1"},
	}
	env = append(env, slices.Repeat([]corev1.EnvVar{{Name: "BOMB", Value: "$(BOMB)$(BOMB)"}}, 64)...)
	found := inContainer(corev1.Container{Env: env})
	if strong(found) != "http cart.shop 8080, db 5432" || !slices.Contains(found, Address{Host: "cache", Place: Env, Weak: true}) {
		t.Errorf("got %v", found)
	}
}

func TestProbesAndHooks(t *testing.T) {
	curl := &corev1.ExecAction{Command: []string{"curl", "http://cart.shop"}}
	for _, c := range []corev1.Container{
		{ReadinessProbe: &corev1.Probe{ProbeHandler: corev1.ProbeHandler{Exec: curl}}},
		{Lifecycle: &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Exec: curl}}},
	} {
		if found := inContainer(c); !slices.Contains(found, Address{Host: "cart.shop", Place: Args, Weak: true}) {
			t.Errorf("got %v", found)
		}
	}
}

func TestFiles(t *testing.T) {
	for text, want := range map[string]string{
		"db:\n  host: db\n  name: cart\n":                                                "db 0",
		`{"host":"db","url":"http://cart"}`:                                              "http cart 80, db 0",
		"location / {\n proxy_pass http://cart:81;\n}\n":                                 "http cart 81",
		"# url: http://old\nlogger: cart.shop\n":                                         "",
		"a:\n  url: http://old\n  enabled: false\n  host: old\nb:\n  url: http://cart\n": "http cart 80",
		"allowedOrigins:\n- http://web\n- http://app\n":                                  "",
	} {
		if got := strong(InConfigMap(map[string]string{"app.conf": text})); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestSearchDomains(t *testing.T) {
	found := InPod(&corev1.PodSpec{
		Containers: []corev1.Container{{Args: []string{"db:5432"}}},
		DNSConfig:  &corev1.PodDNSConfig{Searches: []string{"data.svc.cluster.local", "svc.cluster.local"}},
	}, nil, "shop")
	if len(found) != 2 || found[1] != (Address{Host: "db.data", Place: Args, Weak: true}) {
		t.Errorf("got %v", found)
	}
}

// FuzzInPod checks that no preceding line hides an address, and that a host has no other part of a value.
func FuzzInPod(f *testing.F) {
	f.Add(`--a=b:80 "c": d://e:f@g/h # $(I)`)
	f.Fuzz(func(t *testing.T, text string) {
		found := inContainer(corev1.Container{Args: []string{text, "\n--url=http://cart"}})
		leaks := slices.ContainsFunc(found, func(a Address) bool { return a.Host == "" || strings.ContainsAny(a.Host, "@:/= ") })
		if leaks || !strings.Contains(strong(found), "http cart 80") {
			t.Errorf("got %v", found)
		}
	})
}

// FuzzPodLists checks that no other option is an alternative for the pod that an option names.
func FuzzPodLists(f *testing.F) {
	f.Add("--seeds db-0.db:7000,db-1.db:7000 db:7000 -x=db-.db db-99999999999999999999.db")
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(strings.ToLower(text), "--reader") {
			t.Skip("it extends the same list")
		}
		found := inContainer(corev1.Container{Args: []string{text, "\n--reader=http://db-7.db:7000"}})
		hasAlternative := func(a Address) bool { return a.Host == "db-7.db" && !a.Weak && a.FirstPod != 8 }
		if slices.ContainsFunc(found, hasAlternative) {
			t.Errorf("got %v", found)
		}
	})
}

func TestAnnotationsAreWeak(t *testing.T) {
	annotations := map[string]string{"vault.hashicorp.com/service": "https://vault.secrets:8200", "owner": "billing"}
	found := InPod(&corev1.PodSpec{}, annotations, "shop")
	isOwner := func(a Address) bool { return a.Host == "billing" }
	if !slices.Contains(found, Address{Host: "vault.secrets", Place: Env, Weak: true}) || slices.ContainsFunc(found, isOwner) {
		t.Errorf("got %+v", found)
	}
}

func FuzzDisabledBlocks(f *testing.F) {
	f.Add("a:\n  enabled: false\n  url: http://old")
	f.Fuzz(func(t *testing.T, text string) {
		const other = "b:\n  url: http://cart\n"
		if got := withoutDisabledBlocks(text + "\n" + other); !strings.HasSuffix(got, other) {
			t.Errorf("an enabled block was removed: %q", got)
		}
	})
}

func TestPairedPorts(t *testing.T) {
	for text, want := range map[string]string{
		"--host db --port 7000":                               "db 7000",
		"--port=7000 --verbose --host=db":                     "db 7000",
		"--db-host=db --db-port=7000 --port=80 --mq-host=mq":  "db 7000, mq 0",
		"host=db port=7000 user=x":                            "db 7000",
		"Host=db; Port=7000;Database=x":                       "db 7000",
		"-Ddb.host=db -Ddb.port=7000":                         "db 7000",
		"migrate --host db \\\n --port 7000":                  "db 7000",
		"psql -h db -p 7000":                                  "db 7000",
		"mysql -h db -P 7000 -p secret":                       "db 7000",
		"psql -h db --port=7000":                              "db 7000",
		"du -h cache; mkdir -p 7000":                          "",
		"--host db:5432 --port 80":                            "db 5432",
		"--host db --port $PORT":                              "db 0",
		"--host a --port 7000 --host b --port 7001":           "a 0, b 0",
		"wait --host db; serve --port 80":                     "db 0",
		"wait --host db && serve --port 80":                   "db 0",
		"wait --host db -- serve --port 80":                   "db 0",
		"wait --host db\nserve --port 80":                     "db 0",
		`{"port":80,"db":{"host":"db"}}`:                      "db 0",
		`{"db":{"host":"db","port":7000},"mq":{"host":"mq"}}`: "db 7000, mq 0",
	} {
		if got := strong(inContainer(corev1.Container{Args: []string{text}})); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
