// Command kyverno validates objects with Kyverno's engine, like `kyverno apply`, whose other features need the SDKs of several clouds.
//
// It reads a JSON list of ClusterPolicies, PolicyExceptions and other objects from the standard input. It prints one line for each
// result: status, policy, KIND/NAME, message, separated by tabs.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strings"

	kyvernov1 "github.com/kyverno/kyverno/api/kyverno/v1"
	kyvernov2 "github.com/kyverno/kyverno/api/kyverno/v2"
	"github.com/kyverno/kyverno/pkg/config"
	"github.com/kyverno/kyverno/pkg/engine"
	"github.com/kyverno/kyverno/pkg/engine/factories"
	"github.com/kyverno/kyverno/pkg/engine/jmespath"
	"github.com/kyverno/kyverno/pkg/engine/policycontext"
	"github.com/kyverno/kyverno/pkg/exceptions"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
)

type exceptionList []*kyvernov2.PolicyException

func (list exceptionList) List(labels.Selector) ([]*kyvernov2.PolicyException, error) {
	return list, nil
}

func main() {
	text, err := io.ReadAll(os.Stdin)
	check(err)
	var input unstructured.UnstructuredList
	check(input.UnmarshalJSON(text))
	var policies []*kyvernov1.ClusterPolicy
	var excepted exceptionList
	var objects []unstructured.Unstructured
	for _, object := range input.Items {
		switch object.GetKind() {
		case "ClusterPolicy":
			policies = append(policies, typed[kyvernov1.ClusterPolicy](object))
		case "PolicyException":
			excepted = append(excepted, typed[kyvernov2.PolicyException](object))
		default:
			objects = append(objects, object)
		}
	}
	settings := config.NewDefaultConfiguration(false)
	paths := jmespath.New(settings)
	loader := factories.DefaultContextLoaderFactory(nil)
	validator := engine.NewEngine(settings, paths, nil, nil, nil, loader, exceptions.New(excepted), new(false))
	for _, object := range objects {
		for _, policy := range policies {
			request, err := policycontext.NewPolicyContext(paths, object, kyvernov1.Create, nil, settings)
			check(err)
			request = request.WithPolicy(policy).WithResourceKind(object.GroupVersionKind(), "")
			for _, rule := range validator.Validate(context.Background(), request).PolicyResponse.Rules {
				message := strings.Join(strings.Fields(rule.Message()), " ")
				fmt.Printf("%s\t%s\t%s/%s\t%s\n", rule.Status(), policy.Name, object.GetKind(), object.GetName(), message)
			}
		}
	}
}

func typed[T any](object unstructured.Unstructured) *T {
	value := new(T)
	check(runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, value))
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
