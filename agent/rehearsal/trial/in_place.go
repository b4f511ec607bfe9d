package trial

import (
	"cmp"
	"context"
	"os"

	"foreshadow/agent/rehearsal/direct"
)

// inPlaceSize is the size from which a test does without a second copy if it can. Below it, the copy is faster than
// recording the state before the migration.
const inPlaceSize = 1 << 30

// chooseInPlace decides when the tests may change the original, which has the given size.
//
// The test of a tool's command is weaker in place, because it is not known in advance which rows to save. A test may be
// followed by others, so the source must also be one that gives the same rows again.
func (d *directTrial) chooseInPlace(ctx context.Context, size int64) (inPlace direct.InPlace, _ error) {
	inPlace.IsAllowed = d.DataDir == "" && (d.TestsFiles || d.TestsCommand)
	if !inPlace.IsAllowed || !isStored(cmp.Or(d.Backup, d.Dump)) {
		return inPlace, nil
	}

	disk, err := d.host.Disk(ctx)
	isCopyCostly := !disk.Reflinks && size >= inPlaceSize || d.avoidsCopy
	mayGetOtherRows := d.Backup != "" && d.TestsTwice // its recovery can find more WAL in an archive
	inPlace.IsPreferred = isCopyCostly && d.TestsFiles && !mayGetOtherRows
	inPlace.Restore = d.createAgain
	return inPlace, err
}

// isStored reports whether a source is a file or a directory, unlike a pipe or a server.
func isStored(source string) bool {
	info, err := os.Stat(source)
	return err == nil && (info.Mode().IsRegular() || info.IsDir())
}

// createAgain replaces an original that has been removed, and keeps the settings that were chosen for its tests.
func (d *directTrial) createAgain(ctx context.Context) error {
	settings := d.original.Spec.Settings
	defer func() { d.original.Spec.Settings = settings }()

	d.original.Spec.Settings = serverSettings(0)
	return d.create(ctx, nil)
}
