package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

type object = map[string]any

// parse returns the objects of a YAML or JSON text, with the items of lists.
func parse(t *testing.T, text string) (objects []object) {
	t.Helper()
	for _, document := range regexp.MustCompile(`(?m)^---\s*$`).Split(text, -1) {
		var one object
		check(t, yaml.Unmarshal([]byte(document), &one))
		if strings.HasSuffix(field(one, "kind"), "List") {
			objects = append(objects, items(one, "items")...)
		} else if one != nil {
			objects = append(objects, one)
		}
	}
	return objects
}

func parseFiles(t *testing.T, pattern string) (objects []object) {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s", pattern)
	}
	for _, file := range files {
		objects = append(objects, parse(t, read(t, file))...)
	}
	return objects
}

// at follows a path such as "spec.ports.0". It returns nil if the path does not exist.
func at(value any, path string) any {
	for _, step := range strings.Split(path, ".") {
		switch parent := value.(type) {
		case object:
			value = parent[step]
		case []any:
			index, err := strconv.Atoi(step)
			if err != nil || index >= len(parent) {
				return nil
			}
			value = parent[index]
		default:
			return nil
		}
	}
	return value
}

// field returns the value at a path as text, or "".
func field(value any, path string) string {
	if found := at(value, path); found != nil {
		return fmt.Sprint(found)
	}
	return ""
}

func items(value any, path string) (objects []object) {
	list, _ := at(value, path).([]any)
	for _, item := range list {
		objects = append(objects, item.(object))
	}
	return objects
}

func ofKind(objects []object, kind string) (found []object) {
	for _, one := range objects {
		if one["kind"] == kind {
			found = append(found, one)
		}
	}
	return found
}

// id returns KIND/NAME.
func id(one object) string {
	return field(one, "kind") + "/" + field(one, "metadata.name")
}

func toJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // all values come from JSON
	}
	return string(text)
}

func toList(objects []object) string {
	return toJSON(object{"apiVersion": "v1", "kind": "List", "items": objects})
}
