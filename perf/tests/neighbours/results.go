package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const resultsHead = "# Shardway with other tools\n\n" +
	"`cargo xtask neighbours NAME` writes one row of this page. [`perf/tests/neighbours`](../tests/neighbours/README.md) describes the tests, and\n" +
	"[Using Shardway with other tools](../../docs/other-tools.md) has the settings. Shardway and the tools are built without optimisation.\n\n" +
	"| name | result | what ran | observed | versions | date, commit |\n|---|---|---|---|---|---|\n"

// writeResult replaces the row of one test, and keeps the others.
func writeResult(tested neighbour, versions, sentences []string, passed bool) error {
	file := filepath.Join(root, "perf/results/neighbours.md")
	old, err := os.ReadFile(file)
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	// A copy of the sources without Git has no commit.
	commit, _ := exec.Command("git", "-C", root, "rev-parse", "--short", "HEAD").Output()
	rows := strings.SplitAfter(string(old), "\n")
	page := resultsHead
	for _, one := range neighbours {
		start := "| " + one.name + " |"
		if one.name == tested.name {
			page += fmt.Sprintf("%s %s | %s | %s | %s | %s %s |\n", start, map[bool]string{true: "passed", false: "**failed**"}[passed],
				one.subject, strings.Join(sentences, " "), cmp.Or(strings.Join(versions, ", "), "-"),
				time.Now().UTC().Format(time.DateOnly), strings.TrimSpace(string(commit)))
		} else if at := slices.IndexFunc(rows, func(row string) bool { return strings.HasPrefix(row, start) }); at >= 0 {
			page += rows[at]
		}
	}
	return os.WriteFile(file, []byte(page), 0o644)
}
