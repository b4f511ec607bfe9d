package sampler

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/postgres/machine"
	"foreshadow/forecast/series"
)

// host reads the kernel's statistics of the agent's machine.
type host struct {
	proc, disk string
	data       string  // the primary's data directory, if known and local
	located    bool    // locate has succeeded
	remote     bool    // the primary runs elsewhere
	busy, all  float64 // CPU time at the last reading
	counters   map[series.Measure]float64
	at         time.Time // time of counters
}

// readHost measures CPU, memory, I/O traffic and disk space: as host.* if the primary is local, otherwise as agent.*.
// Without /proc, only disk space is measured.
func (s *Sampler) readHost(_ context.Context, b *batch) error {
	h := s.host
	if !h.located {
		return nil
	}
	if err := errors.Join(h.cpu(b), h.memory(b), h.traffic(b)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	switch {
	case h.data != "" && s.o.DiskSize == 0:
		return b.addDisk(h.data, series.HostDiskFree, series.HostDiskTotal, "")
	case s.once: // a report has no agent
		return nil
	}
	return b.addDisk(h.disk, series.HostDiskFree.OfAgent(), series.HostDiskTotal.OfAgent(), "")
}

// add appends a host sample, under agent.* if the primary is remote.
func (h *host) add(b *batch, m series.Measure, value float64) {
	if h.remote {
		m = m.OfAgent()
	}
	b.add(m, "", value)
}

// cpu reads the first line of /proc/stat: user, nice, system, idle, iowait, irq, softirq, steal. Stolen time counts
// as busy.
func (h *host) cpu(b *batch) error {
	text, err := os.ReadFile(filepath.Join(h.proc, "stat"))
	if err != nil {
		return fmt.Errorf("read CPU time: %w", err)
	}
	line, _, _ := strings.Cut(string(text), "\n")
	fields := strings.Fields(line)
	if len(fields) < 6 || fields[0] != "cpu" {
		return errors.New("read CPU time: the first line of stat is not the total of all CPUs")
	}

	var all, idle float64
	for i, f := range fields[1:min(len(fields), 9)] {
		v, err := strconv.ParseFloat(f, 64)
		if err != nil {
			return fmt.Errorf("read CPU time: %w", err)
		}
		all += v
		if i == 3 || i == 4 {
			idle += v
		}
	}

	spanBusy, spanAll := all-idle-h.busy, all-h.all
	first := h.all == 0
	h.busy, h.all = all-idle, all
	if !first && spanAll > 0 {
		h.add(b, series.HostCPU, min(max(spanBusy/spanAll, 0), 1))
	}
	return nil
}

// memory measures the whole host or, if the primary is remote, the agent's container.
func (h *host) memory(b *batch) error {
	u, err := machine.Host(h.proc)
	if err != nil {
		return err
	}
	if own, limited, err := machine.Memory(filepath.Dir(h.proc)); err == nil && limited && h.remote {
		u = own
	}
	h.add(b, series.HostMemoryUsed, float64(u.Used))
	h.add(b, series.HostMemoryTotal, float64(u.Total))
	return nil
}

// sector is the unit of /proc/diskstats, regardless of the device's sector size.
const sector = 512

// traffic reads the counters in /proc/diskstats and /proc/net/dev. It skips partitions and stacked devices to avoid
// double counting.
func (h *host) traffic(b *batch) error {
	disks, err := os.ReadFile(filepath.Join(h.proc, "diskstats"))
	if err != nil {
		return fmt.Errorf("read disk traffic: %w", err)
	}
	network, err := os.ReadFile(filepath.Join(h.proc, "net", "dev"))
	if err != nil {
		return fmt.Errorf("read network traffic: %w", err)
	}

	now := map[series.Measure]float64{}
	disk := "none"
	for line := range strings.Lines(string(disks)) {
		f := strings.Fields(line)
		if len(f) < 10 || strings.HasPrefix(f[2], disk) || stacked.MatchString(f[2]) {
			continue
		}
		disk = f[2]
		now[series.HostDiskRead] += sector * number(f[5])
		now[series.HostDiskWritten] += sector * number(f[9])
	}

	devices, _ := filepath.Glob(filepath.Join(filepath.Dir(h.proc), "sys/class/net/*/device"))
	for line := range strings.Lines(string(network)) {
		name, figures, ok := strings.Cut(line, ":")
		if f := strings.Fields(figures); ok && len(f) >= 9 && countsTraffic(strings.TrimSpace(name), devices) {
			now[series.HostNetworkIn] += number(f[0])
			now[series.HostNetworkOut] += number(f[8])
		}
	}

	before, seconds := h.counters, b.at.Sub(h.at).Seconds()
	h.counters, h.at = now, b.at
	for m, v := range now {
		if last, known := before[m]; known && seconds > 0 && v >= last {
			h.add(b, m, (v-last)/seconds)
		}
	}
	return nil
}

// countsTraffic reports whether an interface's traffic counts. Only physical interfaces count or, if there are none, as in a
// container, all except loopback. devices lists the device links in /sys, which bonds, bridges and VLANs lack.
func countsTraffic(name string, devices []string) bool {
	if len(devices) == 0 {
		return name != "lo"
	}
	return slices.ContainsFunc(devices, func(path string) bool { return filepath.Base(filepath.Dir(path)) == name })
}

// stacked matches virtual block devices.
var stacked = regexp.MustCompile(`^(loop|ram|zram|dm-|md|sr)`)

// number returns 0 for text that is not a number.
func number(text string) float64 {
	v, _ := strconv.ParseFloat(text, 64)
	return v
}
