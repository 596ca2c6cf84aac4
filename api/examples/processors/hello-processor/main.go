// A minimal external processor: it refuses old clients, and tells the backend the tenant of each request.
package main

import (
	"log"
	"net"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	extproc "github.com/envoyproxy/go-control-plane/envoy/service/ext_proc/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/grpc"
)

type processor struct {
	extproc.UnimplementedExternalProcessorServer
}

// Process runs once for each HTTP request. Without further settings in the policy, its only message has the request headers.
func (processor) Process(stream extproc.ExternalProcessor_ProcessServer) error {
	request, err := stream.Recv()
	if err != nil {
		return err
	}
	for _, header := range request.GetRequestHeaders().GetHeaders().GetHeaders() {
		if header.GetKey() == "x-app-version" && string(header.GetRawValue()) == "1" {
			return stream.Send(refuse("please update the app\n"))
		}
	}
	facts := request.GetMetadataContext().GetFilterMetadata()["shardway.dev/request"].GetFields()
	return stream.Send(setHeader("x-tenant", facts["tenant"].GetStringValue()))
}

func refuse(text string) *extproc.ProcessingResponse {
	reply := &extproc.ImmediateResponse{Status: &typev3.HttpStatus{Code: typev3.StatusCode_Gone}, Body: []byte(text)}
	return &extproc.ProcessingResponse{Response: &extproc.ProcessingResponse_ImmediateResponse{ImmediateResponse: reply}}
}

func setHeader(name, value string) *extproc.ProcessingResponse {
	header := &corev3.HeaderValueOption{Header: &corev3.HeaderValue{Key: name, RawValue: []byte(value)}}
	changes := &extproc.CommonResponse{HeaderMutation: &extproc.HeaderMutation{SetHeaders: []*corev3.HeaderValueOption{header}}}
	return &extproc.ProcessingResponse{Response: &extproc.ProcessingResponse_RequestHeaders{RequestHeaders: &extproc.HeadersResponse{Response: changes}}}
}

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:9003")
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer()
	extproc.RegisterExternalProcessorServer(server, processor{})
	log.Printf("listening on %s", listener.Addr())
	log.Fatal(server.Serve(listener))
}
