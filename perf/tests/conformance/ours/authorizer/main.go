// An authorizer for HTTP and for Envoy's ext_authz. It allows "Authorization: Bearer NAME", and reports what it has checked.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"strings"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	envoy "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	rpc "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
)

func main() {
	go func() { log.Fatal(http.ListenAndServe(":8080", http.StripPrefix("/check", http.HandlerFunc(check)))) }()
	listener, err := net.Listen("tcp", ":9000")
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer()
	auth.RegisterAuthorizationServer(server, authorizer{})
	log.Fatal(server.Serve(listener))
}

func check(w http.ResponseWriter, r *http.Request) {
	user, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !ok {
		w.Header().Set("WWW-Authenticate", "Bearer")
		http.Error(w, "log in", http.StatusUnauthorized)
		return
	}
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("X-User", user)
	w.Header().Set("X-Internal-Token", "only-for-the-gateway")
	w.Header().Set("X-Checked", fmt.Sprintf("%s %s%s (%s)", r.Method, r.Host, r.URL.RequestURI(), body))
}

type authorizer struct{}

func (authorizer) Check(_ context.Context, request *auth.CheckRequest) (*auth.CheckResponse, error) {
	r := request.GetAttributes().GetRequest().GetHttp()
	user, ok := strings.CutPrefix(r.GetHeaders()["authorization"], "Bearer ")
	if !ok {
		return &auth.CheckResponse{
			Status: &rpc.Status{Code: int32(codes.Unauthenticated)},
			HttpResponse: &auth.CheckResponse_DeniedResponse{DeniedResponse: &auth.DeniedHttpResponse{
				Status:  &envoy.HttpStatus{Code: envoy.StatusCode_Unauthorized},
				Headers: headers("WWW-Authenticate", "Bearer"),
				Body:    "log in\n",
			}},
		}, nil
	}
	source := request.GetAttributes().GetSource().GetAddress().GetSocketAddress().GetAddress()
	return &auth.CheckResponse{
		Status: &rpc.Status{},
		HttpResponse: &auth.CheckResponse_OkResponse{OkResponse: &auth.OkHttpResponse{
			Headers:                 headers("X-User", user, "X-Checked", fmt.Sprintf("%s %s%s (%s)", r.Method, r.Host, r.Path, r.Body), "Host", "ignored.example.com"),
			HeadersToRemove:         []string{"Authorization"},
			ResponseHeadersToAdd:    headers("X-Source", source),
			QueryParametersToSet:    []*core.QueryParameter{{Key: "user", Value: user}},
			QueryParametersToRemove: []string{"token"},
		}},
	}, nil
}

func headers(namesAndValues ...string) (options []*core.HeaderValueOption) {
	for pair := range slices.Chunk(namesAndValues, 2) {
		options = append(options, &core.HeaderValueOption{Header: &core.HeaderValue{Key: pair[0], Value: pair[1]}})
	}
	return options
}
