package cli

import (
	"context"
	"fmt"
	"io"

	"foreshadow/agent/config"
	"foreshadow/agent/database"
)

// checkStorage tests the object storage in a settings file, if there is one.
func checkStorage(ctx context.Context, file string, out io.Writer) error {
	if file == "" {
		return nil
	}
	resolver, err := openSettings(file)
	if err != nil {
		return err
	}
	s, err := config.Read(resolver)
	if err != nil || s.Storage.URL == "" {
		return err
	}
	warning, err := database.CheckStorage(ctx, s)
	switch {
	case err != nil:
		return err
	case warning != "":
		fmt.Fprintln(out, "warning:", warning)
	default:
		fmt.Fprintln(out, "ok: the history can be copied to the object storage")
	}
	return nil
}
