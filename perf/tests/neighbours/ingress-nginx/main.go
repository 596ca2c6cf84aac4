// Command ingress-nginx takes the place of that controller in the test `ingress`. It configures nginx, and writes the status of Ingresses.
//
// It knows only what the test needs: prefixes, one certificate for each host, the redirect to HTTPS, HSTS, whitelist-source-range
// and the default format of the access log.
package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// nginx serves until kube-proxy has seen the end of its pod.
	drain = 8 * time.Second
	head  = `daemon off; pid /tmp/pid; events {} http {
log_format upstreaminfo '$remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent "$http_referer" "$http_user_agent" '
  '$request_length $request_time [$proxy_upstream_name] [] $upstream_addr $upstream_response_length $upstream_response_time $upstream_status $request_id';
access_log /tmp/access.log upstreaminfo; uninitialized_variable_warn off;
client_body_temp_path /tmp/1; proxy_temp_path /tmp/2; fastcgi_temp_path /tmp/3; scgi_temp_path /tmp/4; uwsgi_temp_path /tmp/5;
server { listen %d; listen %d ssl; %s set $proxy_upstream_name upstream-default-backend; return 404; }
`
)

var (
	class        = flag.String("ingress-class", "nginx", "the class of the Ingresses")
	configMap    = flag.String("configmap", "", "NAMESPACE/NAME of the settings")
	httpPort     = flag.Int("http-port", 80, "the port for HTTP")
	httpsPort    = flag.Int("https-port", 443, "the port for HTTPS")
	updateStatus = flag.Bool("update-status", true, "write the address of the Service to the Ingresses")
)

// An object has the used fields of Ingresses, Services, ConfigMaps and Secrets.
type object[Value any] struct {
	Items    []object[Value]
	Data     map[string]Value
	Status   json.RawMessage
	Metadata struct {
		Namespace, Name string
		Annotations     map[string]string
	}
	Spec struct {
		ClusterIP, IngressClassName string
		TLS                         []struct{ SecretName string }
		Rules                       []struct {
			Host string
			HTTP struct{ Paths []path }
		}
	}
}

type path struct {
	Path    string
	Backend struct {
		Service struct {
			Name string
			Port struct{ Number int }
		}
	}
}

func main() {
	// As in the real chart, the first argument is the name of the controller.
	check(flag.CommandLine.Parse(os.Args[2:]))
	go printLog()
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	nginx := exec.Command("/usr/local/bin/nginx", "-c", "/tmp/nginx.conf")
	nginx.Stderr = os.Stderr
	for served := ""; len(stop) == 0; time.Sleep(time.Second) {
		ingresses := slices.DeleteFunc(call[string]("GET", "apis/networking.k8s.io/v1/ingresses", "").Items,
			func(one object[string]) bool { return one.Spec.IngressClassName != *class })
		if config := configure(ingresses); config != served {
			check(os.WriteFile("/tmp/nginx.conf", []byte(config), 0o600))
			if served = config; nginx.Process == nil {
				check(nginx.Start())
			} else {
				check(nginx.Process.Signal(syscall.SIGHUP))
			}
		}
		if *updateStatus {
			writeStatus(ingresses)
		}
	}
	time.Sleep(drain)
}

// printLog copies the access log to standard output. The container has no /dev/stdout that nginx could open.
func printLog() {
	file, err := os.Create("/tmp/access.log")
	for ; err == nil; time.Sleep(100 * time.Millisecond) {
		_, err = io.Copy(os.Stdout, file)
	}
	check(err)
}

func configure(ingresses []object[string]) string {
	namespace, name, _ := strings.Cut(*configMap, "/")
	defaults, servers := get[string](namespace, "configmaps", name).Data, map[string]string{}
	for _, one := range ingresses {
		allowed := cmp.Or(one.Metadata.Annotations["nginx.ingress.kubernetes.io/whitelist-source-range"], defaults["whitelist-source-range"], "all")
		for _, rule := range one.Spec.Rules {
			for _, entry := range one.Spec.TLS {
				if secret := get[[]byte](one.Metadata.Namespace, "secrets", entry.SecretName).Data; secret != nil {
					servers[rule.Host] += fmt.Sprintf(`listen %d ssl; ssl_certificate "data:%s"; ssl_certificate_key "data:%s";
add_header Strict-Transport-Security "max-age=31536000; includeSubDomains";
set $url $scheme$uri; if ($url ~ "^http/(?!.well-known/acme-challenge)") { return 308 https://$host$request_uri; }
`, *httpsPort, secret["tls.crt"], secret["tls.key"])
				}
			}
			for _, path := range rule.HTTP.Paths {
				if address := get[string](one.Metadata.Namespace, "services", path.Backend.Service.Name).Spec.ClusterIP; address != "" {
					upstream := fmt.Sprintf("%s-%s-%d", one.Metadata.Namespace, path.Backend.Service.Name, path.Backend.Service.Port.Number)
					for _, location := range []string{"= " + path.Path, strings.TrimSuffix(path.Path, "/") + "/"} {
						servers[rule.Host] += fmt.Sprintf("location %s { set $proxy_upstream_name %s; allow %s; deny all; proxy_set_header Host $host; proxy_pass http://%s:%d; }\n",
							location, upstream, strings.ReplaceAll(allowed, ",", "; allow "), address, path.Backend.Service.Port.Number)
					}
				}
			}
		}
	}
	config := fmt.Sprintf(head, *httpPort, *httpsPort, fakeCertificate)
	for _, host := range slices.Sorted(maps.Keys(servers)) {
		config += fmt.Sprintf("server { listen %d; server_name %s;\n%s}\n", *httpPort, host, servers[host])
	}
	return config + "}"
}

func writeStatus(ingresses []object[string]) {
	var service struct {
		LoadBalancer struct{ Ingress []struct{ IP string } }
	}
	if json.Unmarshal(get[string]("ingress-nginx", "services", "ingress-nginx-controller").Status, &service) != nil || service.LoadBalancer.Ingress == nil {
		return
	}
	status := fmt.Sprintf(`{"loadBalancer":{"ingress":[{"ip":%q}]}}`, service.LoadBalancer.Ingress[0].IP)
	for _, one := range ingresses {
		if string(one.Status) != status {
			call[string]("PATCH", "apis/networking.k8s.io/v1/namespaces/"+one.Metadata.Namespace+"/ingresses/"+one.Metadata.Name+"/status", `{"status":`+status+"}")
		}
	}
}

func get[Value any](namespace, resource, name string) object[Value] {
	return call[Value]("GET", "api/v1/namespaces/"+namespace+"/"+resource+"/"+name, "")
}

// call returns an empty object if it does not exist, or if Helm has already removed the permissions.
func call[Value any](method, path, body string) (answer object[Value]) {
	token, err := os.ReadFile("/var/run/secrets/kubernetes.io/serviceaccount/token")
	check(err)
	outgoing, err := http.NewRequest(method, "https://"+os.Getenv("KUBERNETES_SERVICE_HOST")+"/"+path, strings.NewReader(body))
	check(err)
	outgoing.Header = http.Header{"Authorization": {"Bearer " + string(token)}, "Content-Type": {"application/merge-patch+json"}}
	incoming, err := http.DefaultClient.Do(outgoing)
	check(err)
	defer incoming.Body.Close()
	if incoming.StatusCode == http.StatusOK {
		check(json.NewDecoder(incoming.Body).Decode(&answer))
	}
	return answer
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
