package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// The tools mostly wait. Without optimisation, they compile in about half the time.
const unoptimised = "-gcflags=all=-N -l -dwarf=false"

func buildTests() error {
	for _, program := range []string{"backend", "ingress-nginx"} {
		if err := compile(source, unoptimised, program, "./"+program); err != nil {
			return err
		}
	}
	return show(goCommand(source, "test", "-c", "-vet=off", "-trimpath", unoptimised, "-o", filepath.Join(bin, "tests")))
}

// build builds a tool, unless Go finds that it is current. It returns the names and versions of its modules.
func build(name string) (versions []string, err error) {
	if name == "helm" {
		link := filepath.Join(bin, "helm")
		_ = os.Remove(link)
		return nil, errors.Join(show(cluster("tools", "--helm")), os.Symlink(filepath.Join(target, "cluster/bin/helm"), link))
	}
	folder := filepath.Join(source, "tools", name)
	for program, pkg := range tools[name].programs {
		fmt.Printf("neighbours: building %s (the first build takes minutes)\n", program)
		if err := compile(folder, unoptimised, program, pkg); err != nil {
			return nil, err
		}
	}
	for _, module := range tools[name].modules {
		version, err := pinned(folder, module)
		if err != nil {
			return nil, err
		}
		versions = append(versions, path.Base(regexp.MustCompile(`/v\d+$`).ReplaceAllString(module, ""))+" "+version)
	}
	return versions, linkFiles(name)
}

// linkFiles downloads the module of a tool, checks it against go.sum, and links it, so that tests can read its CRDs and scripts.
func linkFiles(name string) error {
	folder, module := filepath.Join(source, "tools", name), tools[name].modules[0]
	version, err := pinned(folder, module)
	if err != nil {
		return err
	}
	text, err := goCommand(folder, "mod", "download", "-json", module+"@"+version).Output()
	if err != nil {
		return fmt.Errorf("download %s: %w: %s", module, err, text)
	}
	var downloaded struct{ Dir string }
	if err := json.Unmarshal(text, &downloaded); err != nil {
		return err
	}
	link := toolFile(name, "")
	if err := os.MkdirAll(filepath.Dir(link), 0o755); err != nil {
		return err
	}
	_ = os.Remove(link)
	return os.Symlink(downloaded.Dir, link)
}

// toolFile returns the path of a file in the module of a tool.
func toolFile(name, file string) string {
	return filepath.Join(target, "neighbours/modules", name, file)
}

func pinned(folder, module string) (string, error) {
	text, err := os.ReadFile(filepath.Join(folder, "go.mod"))
	if err != nil {
		return "", err
	}
	found := regexp.MustCompile(`\s` + regexp.QuoteMeta(module) + ` (v\S+)`).FindSubmatch(text)
	if found == nil {
		return "", fmt.Errorf("%s/go.mod does not require %s", folder, module)
	}
	return string(found[1]), nil
}

func compile(folder, flags, program, pkg string) error {
	// Only Prometheus has these tags. They omit its discovery for all clouds.
	const tags = "-tags=remove_all_sd,enable_kubernetes_sd"
	return show(goCommand(folder, "build", "-trimpath", "-buildvcs=false", tags, flags, "-ldflags=-s -w", "-o", filepath.Join(bin, program), pkg))
}

func goCommand(folder string, arguments ...string) *exec.Cmd {
	command := exec.Command("go", arguments...)
	command.Dir = folder
	flags := strings.TrimSpace(os.Getenv("GOFLAGS") + " -mod=readonly")
	command.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off", "GOTOOLCHAIN=auto", "GOGC=400", "GOFLAGS="+flags)
	return command
}
