//go:build !linux

package pace

import "time"

// Nap sleeps for a short time. Only on Linux is it more precise than a Go timer.
func Nap(d time.Duration) { time.Sleep(d) }
