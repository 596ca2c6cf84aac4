package ours

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
	"sigs.k8s.io/gateway-api/pkg/features"
)

var HTTPRouteExternalAuth = suite.ConformanceTest{
	ShortName:   "HTTPRouteExternalAuth",
	Description: "Only requests that an HTTP or gRPC authorizer allows reach the backend",
	Manifests:   []string{"manifests/authorizer.yaml", "manifests/external-auth.yaml"},
	Test: func(t *testing.T, s *suite.ConformanceTestSuite) {
		url := "http://" + addressOf(t, s, "same-namespace", "external-auth")
		token := headers{"Host": "example.com", "Authorization": "Bearer tester", "X-User": "forged"}
		for _, protocol := range []string{"http", "grpc"} {
			t.Run(protocol, func(t *testing.T) {
				path := "/" + protocol + "?a=1"
				allowed := request{url: url + path, headers: token, body: "12345678"}.mustGet(t, 200)
				assert.Equal(t, []string{"tester"}, allowed.echo.Headers["X-User"])
				assert.Equal(t, "POST example.com"+path+" (12345678)", allowed.echo.Headers.Get("X-Checked"))
				assert.Equal(t, "example.com", allowed.echo.Host)
				for range 30 {
					require.NotEqual(t, 200, request{url: url + path}.send().StatusCode)
				}
				denied := request{url: url + path}.mustGet(t, 401)
				assert.Equal(t, "Bearer", denied.Header.Get("WWW-Authenticate"))
				assert.Equal(t, "log in\n", denied.text)
				request{url: url + path, headers: token, body: "123456789"}.mustGet(t, 413)
			})
		}
		t.Run("only listed headers are copied, and the client cannot supply the others", func(t *testing.T) {
			forged := headers{"Authorization": "Bearer tester", "X-User": "forged", "X-Internal-Token": "forged"}
			for path, user := range map[string]string{"/http": "tester", "/unlisted": ""} {
				r := request{url: url + path, headers: forged}.mustGet(t, 200)
				assert.Equal(t, user, r.echo.Headers.Get("X-User"), path)
				assert.Empty(t, r.echo.Headers["X-Internal-Token"], path)
			}
		})
		t.Run("the class lists the features of v1.7.1", func(t *testing.T) {
			for _, name := range []features.FeatureName{"HTTPRouteExternalAuth", "HTTPRouteExternalAuthHTTP", "HTTPRouteExternalAuthForwardBody"} {
				assert.Equal(t, hasSecurityRelease(t, s), s.SupportedFeatures.Has(name), name)
			}
		})
		t.Run("a control header is refused", func(t *testing.T) {
			route := object(routeKind, "external-auth")
			patch := `[{"op": "add", "path": "/spec/rules/1/filters/0/externalAuth/http/allowedResponseHeaders", "value": ["Transfer-Encoding"]}]`
			err := s.Client.Patch(t.Context(), route, client.RawPatch(types.JSONPatchType, []byte(patch)))
			if hasSecurityRelease(t, s) {
				require.ErrorContains(t, err, "Transfer-Encoding")
				return
			}
			// Earlier releases have no admission policy for it.
			require.NoError(t, err)
			mustHaveConditions(t, s, route, "ResolvedRefs=False/UnsupportedValue")
			request{url: url + "/unlisted", headers: token}.mustGet(t, 500)
		})
		t.Run("a gRPC authorizer changes the query and the response", func(t *testing.T) {
			r := request{url: url + "/grpc?token=secret&a=1&user=forged", headers: token}.mustGet(t, 200)
			assert.Equal(t, "/grpc?a=1&user=tester", r.echo.Path)
			assert.Empty(t, r.echo.Headers["Authorization"])
			assert.Equal(t, r.echo.Headers["X-Forwarded-For"], r.Header["X-Source"])
		})
		t.Run("an authorizer in another namespace needs a ReferenceGrant", func(t *testing.T) {
			mustHaveConditions(t, s, object(routeKind, "without-grant"), "ResolvedRefs=False/RefNotPermitted")
			request{url: url + "/without-grant", headers: token}.mustGet(t, 500)
		})
		t.Run("requests fail without endpoints of the authorizer", func(t *testing.T) {
			service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "authorizer"}}
			require.NoError(t, s.Client.Patch(t.Context(), service, client.RawPatch(types.MergePatchType, []byte(`{"spec": {"selector": {"app": "none"}}}`))))
			request{url: url + "/http", headers: token}.mustGet(t, 503)
			request{url: url + "/grpc", headers: token}.mustGet(t, 503)
		})
	},
}

var GatewayListenerFilters = suite.ConformanceTest{
	ShortName:   "GatewayListenerFilters",
	Description: "The filters of a listener run before matching, and one that cannot run is not skipped",
	Features:    []features.FeatureName{"GatewayListenerFilters"},
	Manifests:   []string{"manifests/authorizer.yaml", "manifests/listener-filters.yaml"},
	Test: func(t *testing.T, s *suite.ConformanceTestSuite) {
		url := "http://" + addressOf(t, s, "filtered", "filtered")
		request{url: url, headers: headers{"Authorization": "Bearer tester"}}.mustGet(t, 200)
		request{url: url, headers: headers{"Authorization": "Bearer other", "X-User": "tester"}}.mustGet(t, 404)
		request{url: url}.mustGet(t, 401)
		mustHaveConditions(t, s, object(gatewayKind, "filtered"), "ResolvedRefs=False/InvalidListenerFilterRef")
		request{url: url, headers: headers{"Host": "unresolved.example.com", "Authorization": "Bearer tester", "X-User": "tester"}}.mustGet(t, 500)
	},
}

var RouteFilter = suite.ConformanceTest{
	ShortName:   "RouteFilter",
	Description: "Shardway's filters match and limit bodies, answer, and rewrite paths",
	Manifests:   []string{"manifests/route-filter.yaml"},
	Test: func(t *testing.T, s *suite.ConformanceTestSuite) {
		url := "http://" + addressOf(t, s, "same-namespace", "filters")
		assert.Equal(t, "/users/17/profile?a", request{url: url + "/u/17?a"}.mustGet(t, 200).echo.Path)
		assert.Contains(t, request{url: url + "/robots.txt"}.mustGet(t, 200).text, "Disallow")
		for body, backend := range map[string]string{`{"model": "large"}`: "infra-backend-v2", `{"model": "small"}`: "infra-backend-v1"} {
			assert.Contains(t, request{url: url + "/chat", body: body, headers: headers{"Content-Type": "application/json"}}.mustGet(t, 200).echo.Pod, backend)
		}
		large := request{url: url + "/comments", body: strings.Repeat("x", 1025)}
		large.mustGet(t, 413)
		require.NoError(t, s.Client.Delete(t.Context(), object(routeFilterKind, "small-body")))
		mustHaveConditions(t, s, object(routeKind, "filters"), "ResolvedRefs=False/InvalidFilter")
		large.mustGet(t, 500)
	},
}
