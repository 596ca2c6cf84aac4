// A web application firewall as an external processor: Coraza with the OWASP Core Rule Set. It inspects requests, not responses.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"net"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	coreruleset "github.com/corazawaf/coraza-coreruleset/v4"
	"github.com/corazawaf/coraza/v3"
	"github.com/corazawaf/coraza/v3/types"
	extproc "github.com/envoyproxy/go-control-plane/envoy/service/ext_proc/v3"
	"google.golang.org/grpc"
)

// The policy's `mode: Observe` replaces DetectionOnly, so the engine is always on. A body of 1 MiB is the largest that a shard sends, and it stays in memory.
const settings = `
Include @coraza.conf-recommended
SecRuleEngine On
SecAuditEngine Off
SecResponseBodyAccess Off
SecRequestBodyLimit 2097152
SecRequestBodyInMemoryLimit 2097152
# Coraza does not inspect the arguments above its limit, or all of a URL that it cannot parse.
SecRule URI_PARSE_ERROR "@eq 1" "id:200102,phase:1,deny,status:400,log,msg:'invalid URL'"
SecRule ARGUMENTS_LIMIT_REACHED "@eq 1" "id:200100,phase:2,deny,status:400,log,msg:'too many arguments'"
Include @crs-setup.conf.example
# The Core Rule Set would refuse the methods of REST APIs.
SecAction "id:200101,phase:1,pass,nolog,setvar:'tx.allowed_methods=GET HEAD POST OPTIONS PUT PATCH DELETE'"
`

func main() {
	address := flag.String("listen", "127.0.0.1:9002", "address of the gRPC server")
	before := flag.String("before", os.DevNull, "file with directives that precede the Core Rule Set, such as settings and rules with ctl:")
	after := flag.String("after", os.DevNull, "file with directives that follow the Core Rule Set, such as SecRuleRemoveById")
	flag.Parse()
	waf, err := load(*before, *after)
	if err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", *address)
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer()
	extproc.RegisterExternalProcessorServer(server, firewall{waf: waf, shares: newShares(runtime.GOMAXPROCS(0))})
	stopping, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer cancel()
	context.AfterFunc(stopping, server.GracefulStop)
	log.Printf("listening on %s", listener.Addr())
	if err := server.Serve(listener); err != nil {
		log.Print(err)
	}
}

func load(beforeFile, afterFile string) (coraza.WAF, error) {
	before, errBefore := os.ReadFile(beforeFile)
	after, errAfter := os.ReadFile(afterFile)
	if err := errors.Join(errBefore, errAfter); err != nil {
		return nil, err
	}
	directives := settings + string(before) + "\nInclude @owasp_crs/*.conf\n" + string(after)
	config := coraza.NewWAFConfig().WithRootFS(coreruleset.FS).WithDirectives(directives)
	return coraza.NewWAF(config.WithErrorCallback(func(match types.MatchedRule) {
		// Texts of a client are quoted.
		log.Printf("request %s: rule %d: %q, %q", match.TransactionID(), match.Rule().ID(), match.Message(), match.Data())
	}))
}
