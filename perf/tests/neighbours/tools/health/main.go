// Command health prints how a delivery tool judges an object. It reads the object as JSON from the standard input.
//
//	health lua FILE         runs a health script in the interpreter of Argo CD: Healthy, Progressing or Degraded
//	health kstatus          runs the library of Flux: Current, InProgress or Failed
//	health flux EXPRESSION  evaluates CEL with the object's fields as variables, like Flux
//	health crossplane EXPRESSION  evaluates CEL with the variable `object`, like Crossplane's function-auto-ready
package main

import (
	"fmt"
	"io"
	"log"
	"os"

	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	"github.com/google/cel-go/cel"
	lua "github.com/yuin/gopher-lua"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func main() {
	var object unstructured.Unstructured
	check(object.UnmarshalJSON(must(io.ReadAll(os.Stdin))))
	switch os.Args[1] {
	case "lua":
		fmt.Println(script(os.Args[2], object.Object))
	case "kstatus":
		fmt.Println(must(status.Compute(&object)).Status)
	case "flux":
		fmt.Println(evaluate(os.Args[2], object.Object))
	case "crossplane":
		fmt.Println(evaluate(os.Args[2], map[string]any{"object": object.Object}))
	default:
		log.Fatalf("unknown reader %q", os.Args[1])
	}
}

func script(file string, object map[string]any) string {
	// Argo CD does not load the string library for the scripts of users.
	state := lua.NewState(lua.Options{SkipOpenLibs: true})
	lua.OpenBase(state)
	lua.OpenTable(state)
	state.SetGlobal("obj", luaValue(state, object))
	check(state.DoFile(file))
	return state.GetField(state.Get(-1), "status").String()
}

func luaValue(state *lua.LState, value any) lua.LValue {
	switch value := value.(type) {
	case bool:
		return lua.LBool(value)
	case int64:
		return lua.LNumber(value)
	case float64:
		return lua.LNumber(value)
	case string:
		return lua.LString(value)
	case []any:
		table := state.NewTable()
		for _, item := range value {
			table.Append(luaValue(state, item))
		}
		return table
	case map[string]any:
		table := state.NewTable()
		for key, item := range value {
			table.RawSetString(key, luaValue(state, item))
		}
		return table
	}
	return lua.LNil
}

// evaluate returns "true", "false", or the error of the evaluation.
func evaluate(expression string, variables map[string]any) string {
	environment := must(cel.NewEnv(cel.OptionalTypes(), cel.CrossTypeNumericComparisons(true)))
	tree, issues := environment.Parse(expression)
	check(issues.Err())
	result, _, err := must(environment.Program(tree)).Eval(variables)
	if err != nil {
		return "error: " + err.Error()
	}
	return fmt.Sprint(result.Value())
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
