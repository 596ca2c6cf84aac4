package ours

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	certificates "k8s.io/api/certificates/v1beta1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
	"sigs.k8s.io/gateway-api/pkg/features"
)

var XBackendExternalHostname = suite.ConformanceTest{
	ShortName:   "XBackendExternalHostname",
	Description: "A route reaches a hostname through TLS",
	Test: func(t *testing.T, s *suite.ConformanceTestSuite) {
		apply(t, s, "manifests/external-hostname-"+crdVersion(t, s)+".yaml")
		mustHaveConditions(t, s, object(backendKind, "external"), "Accepted=True/Accepted")
		assert.Contains(t, request{url: "http://" + addressOf(t, s, "same-namespace", "external")}.mustGet(t, 200).echo.Pod, "tls-backend")
	},
}

var XBackendEndpointSelector = suite.ConformanceTest{
	ShortName:   "XBackendEndpointSelector",
	Description: "A route reaches the pods of a selector, with sessions or with a client certificate",
	Test: func(t *testing.T, s *suite.ConformanceTestSuite) {
		if crdVersion(t, s) == "v1.6" {
			t.Skip("the type EndpointSelector requires v1.7")
		}
		apply(t, s, "manifests/endpoint-selector.yaml")
		url := "http://" + addressOf(t, s, "same-namespace", "selected")
		backend := object(backendKind, "selected")
		mustHaveConditions(t, s, backend, "Accepted=True/Accepted", "ResolvedRefs=True/ResolvedRefs")
		_, next := mustBeginSession(t, request{url: url}.mustGet(t, 200))
		assert.Len(t, request{url: url + "/mutual"}.mustGet(t, 200).echo.TLS.PeerCertificates, 1)

		patch := `{"spec": {"endpointSelector": {"matchLabels": {"app": "infra-backend-v2"}}}}`
		require.NoError(t, s.Client.Patch(t.Context(), backend, client.RawPatch(types.MergePatchType, []byte(patch))))
		eventually(t, func(c *assert.CollectT) { require.Contains(c, next.send().echo.Pod, "infra-backend-v2") })
		require.NoError(t, s.Client.Delete(t.Context(), backend))
		mustHaveConditions(t, s, object(routeKind, "selected"), "ResolvedRefs=False/BackendNotFound")
		next.mustGet(t, 500)
	},
}

var XBackendTrafficPolicyRetryBudget = suite.ConformanceTest{
	ShortName:   "XBackendTrafficPolicyRetryBudget",
	Description: "A retry beyond the budget of the oldest policy gets 503",
	Manifests:   []string{"manifests/retry-budget.yaml"},
	Test: func(t *testing.T, s *suite.ConformanceTestSuite) {
		url := "http://" + addressOf(t, s, "same-namespace", "retried")
		mustHaveConditions(t, s, object(trafficPolicyKind, "first"), "Accepted=True/Accepted")
		mustHaveConditions(t, s, object(trafficPolicyKind, "second"), "Accepted=False/Conflicted")
		request{url: url}.mustGet(t, 200)
		request{url: url + "/status/500"}.mustGet(t, 503)
		require.NoError(t, s.Client.Delete(t.Context(), object(trafficPolicyKind, "first")))
		mustHaveConditions(t, s, object(trafficPolicyKind, "second"), "Accepted=True/Accepted")
		request{url: url + "/status/500"}.mustGet(t, 500)
	},
}

var ClusterTrustBundle = suite.ConformanceTest{
	ShortName:   "ClusterTrustBundle",
	Description: "Backends and clients are trusted exactly as long as the bundle exists",
	Features:    []features.FeatureName{"ClusterTrustBundle"},
	Manifests:   []string{"manifests/cluster-trust-bundle.yaml"},
	Test: func(t *testing.T, s *suite.ConformanceTestSuite) {
		bundle := &certificates.ClusterTrustBundle{
			ObjectMeta: metav1.ObjectMeta{Name: "conformance"},
			Spec:       certificates.ClusterTrustBundleSpec{TrustBundle: authority(t, s)},
		}
		require.NoError(t, s.Client.Create(t.Context(), bundle))
		t.Cleanup(func() { _ = s.Client.Delete(context.Background(), bundle) })
		address := addressOf(t, s, "trusting", "trusting")
		plain, mutual := request{url: "http://" + address}, request{url: "https://" + address, tls: mutualTLS(t, s)}
		plain.mustGet(t, 200)
		mutual.mustGet(t, 200)

		require.NoError(t, s.Client.Delete(t.Context(), bundle))
		for _, kind := range []schema.GroupVersionKind{tlsPolicyKind, gatewayKind} {
			mustHaveConditions(t, s, object(kind, "trusting"), "Accepted=False/NoValidCACertificate", "ResolvedRefs=False/InvalidCACertificateRef")
		}
		plain.mustGet(t, 503)
		mutual.mustGet(t, refused)
	},
}
