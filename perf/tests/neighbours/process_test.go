package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// Long enough for a machine whose processors are busy.
const deadline = 8 * time.Minute

func TestMain(m *testing.M) {
	if root == "" {
		fmt.Println("skipped: these tests need their tools; run `cargo xtask neighbours`")
		return
	}
	os.Exit(m.Run())
}

// result adds a sentence to the results, unless the test has failed.
func result(t *testing.T, format string, values ...any) {
	if !t.Failed() {
		fmt.Println(resultPrefix + fmt.Sprintf(format, values...))
	}
}

// try runs a program and returns its standard output. The error contains its standard error.
func try(input, program string, arguments ...string) (string, error) {
	command := exec.Command(program, arguments...)
	var problems bytes.Buffer
	command.Stdin, command.Stderr = strings.NewReader(input), &problems
	output, err := command.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w: %s", filepath.Base(program), strings.Join(arguments, " "), err, &problems)
	}
	return strings.TrimSpace(string(output)), err
}

func run(t *testing.T, program string, arguments ...string) string {
	t.Helper()
	return pipe(t, "", program, arguments...)
}

func pipe(t *testing.T, input, program string, arguments ...string) string {
	t.Helper()
	output, err := try(input, program, arguments...)
	check(t, err)
	return output
}

// Describes a process that has ended before its test, so that `eventually` does not wait for it.
var crash atomic.Value

// A process runs until the end of the test.
type process struct {
	*os.Process
	log string
}

func start(t *testing.T, program string, arguments ...string) process {
	t.Helper()
	log := filepath.Join(target, "neighbours/log", filepath.Base(program)+".log")
	check(t, os.MkdirAll(filepath.Dir(log), 0o755))
	file, err := os.Create(log)
	check(t, err)
	defer file.Close()
	command := exec.Command(program, arguments...)
	command.Stdout, command.Stderr = file, file
	// A timeout of the test skips the cleanup.
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(t, command.Start())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := command.Wait(); t.Context().Err() == nil {
			crash.Store(fmt.Sprintf("%s has ended (%v); see %s", filepath.Base(program), err, log))
		}
	}()
	t.Cleanup(func() {
		_ = command.Process.Kill()
		<-ended
	})
	return process{command.Process, log}
}

// built returns the path of a program of a tool.
func built(program string) string {
	return filepath.Join(bin, program)
}

// eventually waits until `observe` returns `want`.
func eventually[T comparable](t *testing.T, what string, want T, observe func() T) {
	t.Helper()
	end := time.Now().Add(deadline)
	for pause := 200 * time.Millisecond; ; pause = min(2*pause, 2*time.Second) {
		got := observe()
		if got == want {
			return
		}
		if reason := crash.Load(); reason != nil {
			t.Fatalf("%s: %s", what, reason)
		}
		if time.Now().After(end) {
			t.Fatalf("%s: got %v, want %v, after %v", what, got, want, deadline)
		}
		time.Sleep(pause)
	}
}

func expect[T comparable](t *testing.T, what string, want, got T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	check(t, err)
	return string(text)
}

// temporary writes a file that exists until the end of the test.
func temporary(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	check(t, os.WriteFile(file, []byte(text), 0o644))
	return file
}
