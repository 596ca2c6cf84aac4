// The processor of `cargo xtask suites processors` and `cargo xtask bench processors`. The request header X-Do selects its behaviour.
// It writes what it has received into headers, and its backend echoes them. So two proxies agree only if they send the same messages.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	extproc "github.com/envoyproxy/go-control-plane/envoy/service/ext_proc/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

type processor struct {
	extproc.UnimplementedExternalProcessorServer
}

func (processor) Process(stream extproc.ExternalProcessor_ProcessServer) error {
	var phase, action string
	for {
		request, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if head := request.GetRequestHeaders(); head != nil {
			phase, action, _ = strings.Cut(value(head, "x-do"), " ")
		}
		current, changes, answer := observe(request, phase != "")
		if current == phase {
			switch action {
			case "close":
				return nil
			case "fail":
				return errors.New("failed on request")
			case "stall":
				<-stream.Context().Done()
				return nil
			case "ask-for-time":
				if err := stream.Send(&extproc.ProcessingResponse{OverrideMessageTimeout: durationpb.New(5e9)}); err != nil {
					return err
				}
			default:
				act(action, changes, answer)
			}
		}
		if err := stream.Send(answer); err != nil {
			return err
		}
	}
}

// observe returns the name of the phase, and the answer that continues, with its changes.
func observe(request *extproc.ProcessingRequest, describes bool) (string, *extproc.HeaderMutation, *extproc.ProcessingResponse) {
	var phase, seen string
	changes, answer := &extproc.HeaderMutation{}, &extproc.ProcessingResponse{}
	common := &extproc.CommonResponse{HeaderMutation: changes}
	switch {
	case request.GetRequestHeaders() != nil:
		phase, answer.Response = "head", &extproc.ProcessingResponse_RequestHeaders{RequestHeaders: &extproc.HeadersResponse{Response: common}}
		if describes {
			attributes := request.GetAttributes()["envoy.filters.http.ext_proc"].GetFields()
			client, _, _ := net.SplitHostPort(attributes["source.address"].GetStringValue())
			seen = fmt.Sprint(describe(request.GetRequestHeaders()), client, attributes["request.protocol"].GetStringValue(), request.GetProtocolConfig().GetRequestBodyMode())
		}
	case request.GetRequestBody() != nil:
		phase, answer.Response = "body", &extproc.ProcessingResponse_RequestBody{RequestBody: &extproc.BodyResponse{Response: common}}
		// The size of Envoy's prefix depends on its reads.
		if seen = "a prefix"; describes && request.GetRequestBody().GetEndOfStream() {
			seen = digest(request.GetRequestBody().GetBody())
		}
	default:
		phase, answer.Response = "response", &extproc.ProcessingResponse_ResponseHeaders{ResponseHeaders: &extproc.HeadersResponse{Response: common}}
		if describes {
			seen = describe(request.GetResponseHeaders())
		}
	}
	changes.SetHeaders = append(changes.SetHeaders, option("x-test-seen-"+phase, "seen "+seen))
	return phase, changes, answer
}

func act(action string, changes *extproc.HeaderMutation, answer *extproc.ProcessingResponse) {
	set := func(options ...*corev3.HeaderValueOption) {
		changes.SetHeaders = append(changes.SetHeaders, options...)
	}
	reply := func(status typev3.StatusCode, body string) {
		headers := &extproc.HeaderMutation{SetHeaders: []*corev3.HeaderValueOption{option("X-Test-Reason", action)}}
		answer.Response = &extproc.ProcessingResponse_ImmediateResponse{
			ImmediateResponse: &extproc.ImmediateResponse{Status: &typev3.HttpStatus{Code: status}, Headers: headers, Body: []byte(body)},
		}
	}
	switch action {
	case "change":
		appended := option("x-test-list", "last")
		appended.Append = wrapperspb.Bool(true) //nolint:staticcheck // many processors still use this field
		set(option("X-Test-Old", "new"), option("x-test-both", "set"), appended)
		changes.RemoveHeaders = []string{"X-Test-Secret", "x-test-both", ":path", "host"}
	case "status":
		set(option(":status", "202"))
	case "refuse":
		reply(typev3.StatusCode_Forbidden, "refused\n")
	case "serve":
		reply(typev3.StatusCode_OK, "from the processor\n")
	case "empty":
		reply(typev3.StatusCode_NoContent, "")
	case "invalid-header":
		set(option("x-test-bad", "a\r\nb: c"))
	case "wrong-type":
		answer.Response = &extproc.ProcessingResponse_ResponseTrailers{ResponseTrailers: &extproc.TrailersResponse{}}
	}
}

func option(name, value string) *corev3.HeaderValueOption {
	return &corev3.HeaderValueOption{Header: &corev3.HeaderValue{Key: name, RawValue: []byte(value)}}
}

func value(head *extproc.HttpHeaders, name string) string {
	for _, header := range head.GetHeaders().GetHeaders() {
		if header.GetKey() == name {
			return string(header.GetRawValue())
		}
	}
	return ""
}

// describe leaves out the headers that each proxy adds.
func describe(head *extproc.HttpHeaders) string {
	var lines []string
	for _, header := range head.GetHeaders().GetHeaders() {
		name := header.GetKey()
		if name[0] == ':' || strings.HasPrefix(name, "x-test-") || slices.Contains([]string{"host", "content-length", "cookie"}, name) {
			lines = append(lines, fmt.Sprintf("%s=%+q", name, header.GetRawValue()))
		}
	}
	slices.Sort(lines)
	return fmt.Sprint(lines, " end=", head.GetEndOfStream(), " ")
}

func digest(body []byte) string {
	return fmt.Sprintf("%d bytes %.8x", len(body), sha256.Sum256(body))
}

func echo(writer http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	lines := []string{fmt.Sprintf("backend: %s %s %s %s %v", request.Method, request.Host, request.RequestURI, digest(body), err)}
	for name, values := range request.Header {
		if strings.HasPrefix(name, "X-Test-") {
			lines = append(lines, fmt.Sprintf("%s: %+q", name, strings.Join(values, ",")))
		}
	}
	slices.Sort(lines)
	for _, name := range []string{"X-Test-Old", "X-Test-Secret", "X-Test-List"} {
		writer.Header().Set(name, "of the backend")
	}
	writer.Header().Set("Content-Type", "text/plain")
	_, _ = io.WriteString(writer, strings.Join(lines, "\n"))
}

func main() {
	address, backend := flag.String("listen", "", "address of the processor"), flag.String("backend", "", "address of the backend; none by default")
	flag.Parse()
	if *backend != "" {
		listener := listen(*backend)
		go func() { log.Fatal(http.Serve(listener, http.HandlerFunc(echo))) }()
	}
	// The prefix of a body can have 16 MiB with Envoy.
	server := grpc.NewServer(grpc.MaxRecvMsgSize(32 << 20))
	extproc.RegisterExternalProcessorServer(server, processor{})
	log.Fatal(server.Serve(listen(*address)))
}

func listen(address string) net.Listener {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		log.Fatal(err)
	}
	return listener
}
