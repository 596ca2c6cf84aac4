package ours

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
)

const namespace = suite.InfrastructureNamespace

// Objects are unstructured, because their fields differ between the versions of the Gateway API.
var (
	gatewayKind       = schema.FromAPIVersionAndKind("gateway.networking.k8s.io/v1", "Gateway")
	routeKind         = schema.FromAPIVersionAndKind("gateway.networking.k8s.io/v1", "HTTPRoute")
	tlsPolicyKind     = schema.FromAPIVersionAndKind("gateway.networking.k8s.io/v1", "BackendTLSPolicy")
	backendKind       = schema.FromAPIVersionAndKind("gateway.networking.x-k8s.io/v1alpha1", "XBackend")
	trafficPolicyKind = schema.FromAPIVersionAndKind("gateway.networking.x-k8s.io/v1alpha1", "XBackendTrafficPolicy")
	clientPolicyKind  = schema.FromAPIVersionAndKind("shardway.dev/v1alpha1", "ClientPolicy")
	routeFilterKind   = schema.FromAPIVersionAndKind("shardway.dev/v1alpha1", "RouteFilter")
	crdKind           = schema.FromAPIVersionAndKind("apiextensions.k8s.io/v1", "CustomResourceDefinition")
)

// status has the fields of all these kinds.
type status struct {
	Conditions                    []metav1.Condition
	Listeners, Parents, Ancestors []status
	Addresses                     []struct {
		Value       string
		Routability *string
	}
}

func object(kind schema.GroupVersionKind, name string) *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	o.SetGroupVersionKind(kind)
	o.SetNamespace(namespace)
	o.SetName(name)
	return o
}

func eventually(t *testing.T, check func(*assert.CollectT)) {
	t.Helper()
	require.EventuallyWithT(t, check, 4*time.Minute, 200*time.Millisecond)
}

// mustHaveConditions waits for conditions of the current generation, written as "Type=Status/Reason", in any part of the status.
func mustHaveConditions(t *testing.T, s *suite.ConformanceTestSuite, o *unstructured.Unstructured, expected ...string) (result status) {
	t.Helper()
	eventually(t, func(c *assert.CollectT) {
		require.NoError(c, s.Client.Get(t.Context(), client.ObjectKeyFromObject(o), o))
		text, _ := json.Marshal(o.Object["status"])
		result = status{}
		require.NoError(c, json.Unmarshal(text, &result))
		var found []string
		for _, part := range slices.Concat([]status{result}, result.Listeners, result.Parents, result.Ancestors) {
			for _, condition := range part.Conditions {
				if condition.ObservedGeneration == o.GetGeneration() {
					found = append(found, fmt.Sprintf("%s=%s/%s", condition.Type, condition.Status, condition.Reason))
				}
			}
		}
		require.Subset(c, found, expected, "%s", text)
	})
	return result
}

// addressOf waits until a route is accepted, and returns the address of its Gateway.
func addressOf(t *testing.T, s *suite.ConformanceTestSuite, gateway, route string) string {
	t.Helper()
	mustHaveConditions(t, s, object(routeKind, route), "Accepted=True/Accepted", "ResolvedRefs=True/ResolvedRefs")
	return mustHaveConditions(t, s, object(gatewayKind, gateway), "Programmed=True/Programmed", "AddressesAssigned=True/AddressesAssigned").Addresses[0].Value
}

// crdVersion returns "v1.6" or "v1.7".
func crdVersion(t *testing.T, s *suite.ConformanceTestSuite) string {
	version := bundleVersion(t, s)
	return version[:strings.LastIndex(version, ".")]
}

// hasSecurityRelease reports whether the CRDs are of v1.7.1 or later.
func hasSecurityRelease(t *testing.T, s *suite.ConformanceTestSuite) bool {
	return crdVersion(t, s) != "v1.6" && bundleVersion(t, s) != "v1.7.0"
}

func bundleVersion(t *testing.T, s *suite.ConformanceTestSuite) string {
	crd := object(crdKind, "httproutes.gateway.networking.k8s.io")
	require.NoError(t, s.Client.Get(t.Context(), client.ObjectKey{Name: crd.GetName()}, crd))
	return crd.GetAnnotations()["gateway.networking.k8s.io/bundle-version"]
}

func apply(t *testing.T, s *suite.ConformanceTestSuite, file string) {
	s.Applier.MustApplyWithCleanup(t, s.Client, s.TimeoutConfig, file, true)
}

// createUnchanged creates objects without the suite's Applier, which removes the fields of addresses that v1.6 does not have.
func createUnchanged(t *testing.T, s *suite.ConformanceTestSuite, file string) {
	var text []byte
	for _, folder := range s.ManifestFS {
		if found, err := fs.ReadFile(folder, file); err == nil {
			text = found
		}
	}
	for document := range strings.SplitSeq(strings.ReplaceAll(string(text), "{GATEWAY_CLASS_NAME}", s.GatewayClassName), "\n---\n") {
		o := &unstructured.Unstructured{}
		require.NoError(t, yaml.Unmarshal([]byte(document), o))
		require.NoError(t, s.Client.Create(t.Context(), o))
		t.Cleanup(func() { _ = s.Client.Delete(context.Background(), o) })
	}
}

// authority returns the certificate that has signed those of the base manifests, in PEM.
func authority(t *testing.T, s *suite.ConformanceTestSuite) string {
	var ca corev1.ConfigMap
	require.NoError(t, s.Client.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "tls-checks-ca-certificate"}, &ca))
	return ca.Data["ca.crt"]
}

// mutualTLS returns the settings of a client with a certificate of that authority.
func mutualTLS(t *testing.T, s *suite.ConformanceTestSuite) *tls.Config {
	var secret corev1.Secret
	require.NoError(t, s.Client.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "tls-checks-client-certificate"}, &secret))
	certificate, err := tls.X509KeyPair(secret.Data["tls.crt"], secret.Data["tls.key"])
	require.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(authority(t, s)))
	return &tls.Config{ServerName: "abc.example.com", RootCAs: roots, Certificates: []tls.Certificate{certificate}}
}
