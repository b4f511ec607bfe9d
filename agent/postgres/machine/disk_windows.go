package machine

import "errors"

// Disk is not supported, because no agent runs on Windows.
func Disk(string) (free, all int64, err error) { return 0, 0, errors.ErrUnsupported }
