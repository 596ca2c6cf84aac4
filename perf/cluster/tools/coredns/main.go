// Command coredns is CoreDNS with only the plugins of addons/dns.yaml. The others need the SDKs of several clouds.
//
// go.mod has the same versions as ../kubernetes/go.mod, so that Go compiles the Kubernetes client only once.
package main

import (
	"github.com/coredns/coredns/coremain"
	_ "github.com/coredns/coredns/plugin/cache"
	_ "github.com/coredns/coredns/plugin/errors"
	_ "github.com/coredns/coredns/plugin/health"
	_ "github.com/coredns/coredns/plugin/kubernetes"
	_ "github.com/coredns/coredns/plugin/ready"
	_ "github.com/coredns/coredns/plugin/reload"
)

func main() {
	coremain.Run()
}
