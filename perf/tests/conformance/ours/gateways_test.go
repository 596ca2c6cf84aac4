package ours

import (
	"crypto/tls"
	"encoding/base64"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
	"sigs.k8s.io/gateway-api/pkg/features"
)

var GatewayAddressRoutability = suite.ConformanceTest{
	ShortName:   "GatewayAddressRoutability",
	Description: "Each satisfiable entry gets one address with its routability, and no entry gets another kind",
	Features:    []features.FeatureName{"GatewayAddressRoutabilityCluster"},
	Test: func(t *testing.T, s *suite.ConformanceTestSuite) {
		example := object(gatewayKind, "internal")
		example.SetNamespace("default")
		createUnchanged(t, s, "routability.yaml")
		createUnchanged(t, s, "manifests/routability.yaml")
		for _, c := range []struct {
			gateway              *unstructured.Unstructured
			assigned, programmed string
			routabilities        []string
		}{
			{example, "True/AddressesAssigned", "True/Programmed", []string{"Cluster"}},
			{object(gatewayKind, "same-namespace"), "True/AddressesAssigned", "True/Programmed", []string{""}},
			{object(gatewayKind, "both"), "True/AddressesAssigned", "True/Programmed", []string{"Cluster", "testing.x-k8s.io/sentinel"}},
			{object(gatewayKind, "partial"), "False/PartiallyAssigned", "True/Programmed", []string{"Cluster"}},
			{object(gatewayKind, "unsatisfiable"), "False/NotAssigned", "False/AddressNotAssigned", nil},
		} {
			t.Run(c.gateway.GetName(), func(t *testing.T) {
				addresses := mustHaveConditions(t, s, c.gateway, "AddressesAssigned="+c.assigned, "Programmed="+c.programmed).Addresses
				var services corev1.ServiceList
				require.NoError(t, s.Client.List(t.Context(), &services, client.MatchingLabels{"gateway.networking.k8s.io/gateway-name": c.gateway.GetName()}))
				var found []string
				for _, address := range addresses {
					require.NotNil(t, address.Routability)
					found = append(found, *address.Routability)
					assert.Equal(t, *address.Routability == "Cluster", address.Value == services.Items[0].Spec.ClusterIP)
					request{url: "http://" + address.Value}.mustGet(t, 404)
				}
				assert.ElementsMatch(t, c.routabilities, found)
				if slices.Equal(found, []string{"Cluster"}) {
					assert.Equal(t, corev1.ServiceTypeClusterIP, services.Items[0].Spec.Type)
				}
			})
		}
	},
}

var ClientPolicy = suite.ConformanceTest{
	ShortName:   "ClientPolicy",
	Description: "Shardway's policies are merged by field, and have a status for each target",
	Manifests:   []string{"manifests/client-policy.yaml"},
	Test: func(t *testing.T, s *suite.ConformanceTestSuite) {
		address := addressOf(t, s, "clients", "clients")
		mustHaveConditions(t, s, object(clientPolicyKind, "listener"), "Programmed=True/Programmed")
		mustHaveConditions(t, s, object(clientPolicyKind, "gateway"), "Programmed=True/PartiallyProgrammed", "Accepted=False/TargetNotFound")
		mustHaveConditions(t, s, object(gatewayKind, "clients"), "shardway.dev/ClientPolicyAffected=True/Affected")

		sent := headers{"X-Forwarded-For": "192.0.2.66, 192.0.2.1", "Client-Cert": "forged"}
		assert.Equal(t, "192.0.2.1", request{url: "http://" + address, headers: sent}.mustGet(t, 200).echo.Headers.Get("X-Forwarded-For"))

		proxied := request{url: "https://" + address + "/a//b", headers: sent, tls: mutualTLS(t, s), proxyHeader: "PROXY TCP4 192.0.2.2 192.0.2.3 1024 443\r\n"}
		r := proxied.mustGet(t, 200)
		assert.Equal(t, "192.0.2.2", r.echo.Headers.Get("X-Forwarded-For"))
		assert.Equal(t, "/a/b", r.echo.Path)
		assert.Equal(t, []string{":" + base64.StdEncoding.EncodeToString(proxied.tls.Certificates[0].Certificate[0]) + ":"}, r.echo.Headers["Client-Cert"])
		assert.Equal(t, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, r.TLS.CipherSuite)
		assert.Equal(t, tls.CurveP384, r.TLS.CurveID)

		direct := request{url: proxied.url, tls: proxied.tls}
		direct.mustGet(t, refused)
		proxied.tls = proxied.tls.Clone()
		proxied.tls.Certificates = nil
		proxied.mustGet(t, refused)
		require.NoError(t, s.Client.Delete(t.Context(), object(clientPolicyKind, "listener")))
		direct.mustGet(t, 200)
	},
}
