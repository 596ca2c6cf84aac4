// Command gator is `gator test`. The other subcommands of gator need registry clients, which take long to compile.
package main

import (
	"os"

	"github.com/open-policy-agent/gatekeeper/v3/cmd/gator/test"
)

func main() {
	if test.Cmd.Execute() != nil {
		os.Exit(1)
	}
}
