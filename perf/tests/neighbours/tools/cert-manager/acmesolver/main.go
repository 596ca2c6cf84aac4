// Command acmesolver is the server in cert-manager's HTTP-01 pods. The original program is in a module that is not published.
package main

import (
	"flag"
	"log"

	"github.com/cert-manager/cert-manager/pkg/issuer/acme/http/solver"
	"k8s.io/klog/v2"
)

func main() {
	var server solver.HTTP01Solver
	flag.IntVar(&server.ListenPort, "listen-port", 8089, "port to listen on")
	flag.StringVar(&server.Domain, "domain", "", "name to verify")
	flag.StringVar(&server.Token, "token", "", "token of the challenge")
	flag.StringVar(&server.Key, "key", "", "response to the challenge")
	flag.Parse()
	log.Fatal(server.Listen(klog.Background()))
}
