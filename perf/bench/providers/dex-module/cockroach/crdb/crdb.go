// Package crdb lets Dex compile. The suite keeps Dex's data in memory, so nothing calls it.
package crdb

import (
	"database/sql"
	"errors"
)

// ExecuteTx has the signature that Dex 2.13 expects.
func ExecuteTx(*sql.DB, func(*sql.Tx) error) error {
	return errors.New("this build of Dex does not support CockroachDB")
}
