package main

import (
	"errors"
	"io"
	"log"
	"net/netip"

	"github.com/corazawaf/coraza/v3"
	"github.com/corazawaf/coraza/v3/types"
	filter "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_proc/v3"
	extproc "github.com/envoyproxy/go-control-plane/envoy/service/ext_proc/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
)

type firewall struct {
	extproc.UnimplementedExternalProcessorServer
	waf    coraza.WAF
	shares *shares
}

// Process runs one transaction of Coraza for the messages of one HTTP request.
func (f firewall) Process(stream extproc.ExternalProcessor_ProcessServer) (err error) {
	tx := f.waf.NewTransaction()
	var tenant, summary string
	defer func() {
		tx.ProcessLogging()
		if tx.IsInterrupted() {
			log.Printf("request %s: refused %q", tx.ID(), summary)
		}
		err = errors.Join(err, tx.Close())
	}()
	for {
		request, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if request.GetRequestHeaders() != nil {
			tenant = request.GetMetadataContext().GetFilterMetadata()["shardway.dev/request"].GetFields()["tenant"].GetStringValue()
		}
		var answer *extproc.ProcessingResponse
		errWaiting := f.shares.run(stream.Context(), tenant, func() {
			if request.GetRequestHeaders() != nil {
				summary = inspectHead(tx, request)
			}
			answer, err = inspect(tx, request)
		})
		if err := errors.Join(errWaiting, err); err != nil {
			return err
		}
		if tx.IsInterrupted() {
			return stream.Send(refusal(tx.Interruption()))
		}
		if err := stream.Send(answer); err != nil {
			return err
		}
	}
}

// inspect returns the answer that lets the request continue.
func inspect(tx types.Transaction, request *extproc.ProcessingRequest) (*extproc.ProcessingResponse, error) {
	var err error
	answer := &extproc.ProcessingResponse{}
	switch message := request.GetRequest().(type) {
	case *extproc.ProcessingRequest_RequestHeaders:
		answer.Response = &extproc.ProcessingResponse_RequestHeaders{RequestHeaders: &extproc.HeadersResponse{}}
		// Most rules run in the phase of the body, also those for the query. So that phase must run even if no body follows.
		if message.RequestHeaders.GetEndOfStream() || request.GetProtocolConfig().GetRequestBodyMode() == filter.ProcessingMode_NONE {
			_, err = tx.ProcessRequestBody()
		}
	case *extproc.ProcessingRequest_RequestBody:
		answer.Response = &extproc.ProcessingResponse_RequestBody{RequestBody: &extproc.BodyResponse{}}
		if _, _, err = tx.WriteRequestBody(message.RequestBody.GetBody()); err == nil {
			_, err = tx.ProcessRequestBody()
		}
	case *extproc.ProcessingRequest_ResponseHeaders:
		answer.Response = &extproc.ProcessingResponse_ResponseHeaders{ResponseHeaders: &extproc.HeadersResponse{}}
	default:
		err = errors.New("the firewall inspects only headers and the body of a request")
	}
	return answer, err
}

// inspectHead returns a summary of the request for the log.
func inspectHead(tx types.Transaction, request *extproc.ProcessingRequest) string {
	attributes := request.GetAttributes()["envoy.filters.http.ext_proc"].GetFields()
	if client, err := netip.ParseAddrPort(attributes["source.address"].GetStringValue()); err == nil {
		tx.ProcessConnection(client.Addr().String(), int(client.Port()), "", 0)
	}
	head, values := request.GetRequestHeaders(), map[string]string{}
	for _, header := range head.GetHeaders().GetHeaders() {
		name, value := header.GetKey(), string(header.GetRawValue())
		values[name] = value
		if name != "" && name[0] != ':' {
			tx.AddRequestHeader(name, value)
		}
	}
	// The rules expect these headers, which the protocol leaves out.
	tx.AddRequestHeader("host", values[":authority"])
	if _, hasLength := values["content-length"]; !hasLength && !head.GetEndOfStream() {
		tx.AddRequestHeader("transfer-encoding", "chunked")
	}
	tx.SetServerName(values[":authority"])
	tx.ProcessURI(values[":path"], values[":method"], attributes["request.protocol"].GetStringValue())
	tx.ProcessRequestHeaders()
	return values[":method"] + " " + values[":authority"] + values[":path"] + " from " + attributes["source.address"].GetStringValue()
}

func refusal(interruption *types.Interruption) *extproc.ProcessingResponse {
	status := typev3.StatusCode_Forbidden
	if interruption.Status >= 400 {
		status = typev3.StatusCode(interruption.Status)
	}
	reply := &extproc.ImmediateResponse{Status: &typev3.HttpStatus{Code: status}, Body: []byte("the firewall has refused this request\n")}
	return &extproc.ProcessingResponse{Response: &extproc.ProcessingResponse_ImmediateResponse{ImmediateResponse: reply}}
}
