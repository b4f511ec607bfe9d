package plan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

const (
	// buildPeakFactor is the ratio of a build's peak disk usage to the size of the finished tables and indexes.
	buildPeakFactor = 1.2
	// tablePeakFactor is the same ratio for one table, whose old rows, sorted rows and new file exist at once. It decides
	// if one table holds much of the data.
	tablePeakFactor = 3
	// buildWAL allows for the WAL of a build, which can exceed its max_wal_size. It matters only for small instances.
	buildWAL = 128 << 20

	minMaxSize = 1 << 30
	// FormerMaxSize was the default of instances.max-size, and is the limit of the policies approved under it.
	FormerMaxSize = 20 << 30
	// LargestMaxSize limits max_size if instances.max-size is auto.
	LargestMaxSize = 64 << 40
)

// usualPeak returns the disk space of a build that rewrites no large table, including temporary files and WAL.
func (c *InstanceConfig) usualPeak() int64 { return c.peakWithRewrite(0) }

// buildPeak returns the most disk space that the build can use. A partitioned table is rewritten as a whole.
func (c *InstanceConfig) buildPeak() int64 {
	root := roots(c.partitions)
	sizes := map[string]float64{}
	var largest float64
	for _, g := range c.DataSeed.Growth {
		table := root(g.Relation)
		sizes[table] += cmp.Or(g.Share, 1) * float64(g.Bytes)
		largest = max(largest, sizes[table])
	}
	return c.peakWithRewrite(largest)
}

func (c *InstanceConfig) peakWithRewrite(tableBytes float64) int64 {
	data := max(c.StorageCapacity.Estimate-emptyServer, 0)
	tableBytes = min(tableBytes, float64(data)) // a plan instance has no rows
	temporary := max((buildPeakFactor-1)*float64(data), (tablePeakFactor-1)*tableBytes)
	return c.StorageCapacity.Estimate + int64(temporary) + min(data, buildWAL)
}

// RoomForCopy returns the free space that a copy of an instance needs without reflinks.
func RoomForCopy(size int64) int64 { return size + size/4 }

// SizeSetting formats a size as the value of a setting, rounded up.
func SizeSetting(bytes int64) string {
	if bytes < 10<<30 {
		return fmt.Sprintf("%dMB", (bytes+1<<20-1)>>20)
	}
	return fmt.Sprintf("%dGB", (bytes+1<<30-1)>>30)
}

// neededMaxSize returns the lowest max_size under which the instance can be built and have all its copies.
func (c *InstanceConfig) neededMaxSize() int64 {
	return max(c.buildPeak(), int64(1+c.Copies)*c.StorageCapacity.Estimate)
}

// defaultMaxSize lets an instance and its copies double in size, and leaves a margin above the peak of its build.
func (p *Planner) defaultMaxSize(c *InstanceConfig) int64 {
	needed := c.neededMaxSize()
	size := max(minMaxSize, needed+needed/4, 2*c.StorageCapacity.Estimate*int64(1+c.Copies))
	if p.MaxSize == LargestMaxSize && needed <= FormerMaxSize {
		return min(size, FormerMaxSize)
	}
	return min(size, p.MaxSize)
}

// sizeWithSpare returns the max_size under which an instance keeps a spare copy even if its estimate is too low. It stays
// within the agent's limit, and within that of a policy unless that is 0.
func (p *Planner) sizeWithSpare(c *InstanceConfig, policyLimit int64) int64 {
	return min(2*RoomForCopy(c.StorageCapacity.Estimate), p.MaxSize, cmp.Or(policyLimit, p.MaxSize))
}

// usage lists the work for which an instance needs disk space in addition to its build.
type usage struct {
	testCopies int  // that a test runs at once
	rewrites   bool // a tested migration may rewrite all tables
	rebuilds   bool // a second server is built while the first one serves
	// keepsLimit means that max_size was approved earlier. It then need not allow for rewriting the largest table.
	keepsLimit bool
}

// plannedUsage returns the work that is approved together with a new instance.
func plannedUsage(c *InstanceConfig) usage {
	u := usage{rebuilds: c.Follow}
	switch {
	case c.Apply == nil:
	case c.Apply.Upgrade != 0 || len(c.Apply.Settings) > 0:
		u.testCopies = 2
	default:
		u.testCopies = 1
	}
	return u
}

// diskNeeded returns the free space that an instance needs, and the work that needs the most.
func (u usage) diskNeeded(c *InstanceConfig, disk host.Disk) (bytes int64, work string) {
	s := c.StorageCapacity
	bytes, work = c.buildPeak(), "The build"
	if u.rebuilds {
		bytes, work = s.Estimate+c.buildPeak(), "The instance with a second server for follow = on"
	}

	tested := s.Estimate
	if !disk.Reflinks {
		tested += int64(u.testCopies) * RoomForCopy(s.Estimate)
	}
	if u.rewrites {
		tested += s.Estimate
	}
	if tested > bytes {
		return tested, "The instance with the copies for its test"
	}
	return bytes, work
}

// CheckResources returns an error unless there is disk space and memory for building a plan now.
func (p *Planner) CheckResources(c InstanceConfig) error {
	if err := p.checkCapacity(c, usage{keepsLimit: true}); err != nil {
		return err
	}
	return p.Backend(c.Backend).CheckMemory(c)
}

// checkCapacity returns an error if the peak size exceeds max_size or the available disk space.
func (p *Planner) checkCapacity(c InstanceConfig, u usage) error {
	size := c.StorageCapacity
	peak := c.buildPeak()
	if u.keepsLimit {
		peak = c.usualPeak()
	}
	if peak > size.Max {
		return sqlerr.New(sqlerr.ConfigurationLimit, "predictive instance %q would exceed its max_size", c.Name).
			WithDetail("The instance needs about %s, and %s during its build. The limit is %s.",
				units.Size(size.Estimate), units.Size(peak), units.Size(size.Max)).
			WithHint("%s", p.raiseLimitHint(c.neededMaxSize()))
	}
	if err := p.checkCopiesFit(c, size.Estimate); err != nil {
		return err
	}

	disk, err := p.Backend(c.Backend).Disk()
	if err != nil {
		return err
	}
	if needed, work := u.diskNeeded(&c, disk); needed > disk.Available() {
		return sqlerr.New(sqlerr.DiskFull, "not enough disk space for predictive instance %q", c.Name).
			WithDetail("%s needs about %s, and %s is available.", work, units.Size(needed), units.Size(disk.Available())).
			WithHint("Free %s on the disk of data-dir, for example by dropping an instance.",
				SizeSetting(needed-disk.Available()))
	}
	return nil
}

// raiseLimitHint names the limits that must be raised for a size.
func (p *Planner) raiseLimitHint(needed int64) string {
	hint := fmt.Sprintf("Set max_size = '%s' or more.", SizeSetting(needed))
	if needed > p.MaxSize {
		hint += fmt.Sprintf(" First raise the agent's setting instances.max-size to %s or auto.", SizeSetting(needed))
	}
	return hint
}

// checkCopiesFit returns an error unless an instance of the given size can have all its approved copies.
func (p *Planner) checkCopiesFit(c InstanceConfig, size int64) error {
	switch need := int64(c.Copies+1) * size; {
	case c.Copies == 0:
	case !c.Hosted() || c.PlanOnly():
		return sqlerr.New(sqlerr.FeatureNotSupported, "predictive instance %q cannot have copies", c.Name).
			WithDetail("Copies need an instance with rows, on the agent's host or in a pod that runs the agent's program.")
	case need > c.StorageCapacity.Max:
		return ErrCopiesTooLarge(c.Name, need, c.StorageCapacity.Max).WithHint("%s", p.raiseLimitHint(need))
	}
	return nil
}

// ErrCopiesTooLarge is the error for an instance whose copies do not fit into max_size.
func ErrCopiesTooLarge(name string, need, limit int64) *sqlerr.Error {
	return sqlerr.New(sqlerr.ConfigurationLimit, "predictive instance %q and its copies would exceed max_size", name).
		WithDetail("They need about %s, and the limit is %s.", units.Size(need), units.Size(limit)).
		WithHint("Set max_size = '%s' or more, or use fewer copies.", SizeSetting(need))
}

// suggestAlternatives extends the hint of a refusal for size with the kinds of instances that fit. c has its rows planned.
func (p *Planner) suggestAlternatives(ctx context.Context, refusal error, source Source, w requestParams,
	c InstanceConfig) error {
	code := sqlerr.Code(refusal)
	if code != sqlerr.DiskFull && code != sqlerr.ConfigurationLimit || c.Backtest != nil || c.PlanOnly() {
		return refusal
	}

	var options []string
	if share := p.largestShare(source, w, c); share > 0 {
		options = append(options, fmt.Sprintf("WITH (fidelity = sample, share = %g) for release tests", share))
	}
	if c.Backend != BackendKubernetes && p.fitsKubernetes(ctx, w, c) {
		options = append(options, "WITH (backend = kubernetes) for a dedicated volume")
	}
	c.DataSeed.Fidelity = FidelityPlan
	if c.Apply == nil && p.fits(w, c, usage{}) {
		options = append(options, "WITH (fidelity = plan) for query plans")
	}

	if len(options) == 0 {
		return refusal
	}
	e := sqlerr.From(refusal)
	return e.WithHint("%s Or create an instance %s.", e.Hint, strings.Join(options, ", or "))
}

// largestShare returns the largest round share whose sample leaves room for testing any migration, or 0.
func (p *Planner) largestShare(source Source, w requestParams, c InstanceConfig) float64 {
	u := plannedUsage(&c)
	u.testCopies = cmp.Or(u.testCopies, 1)
	u.rewrites = true

	c.DataSeed.Fidelity = FidelitySample
	c.DataSeed.Growth = slices.Clone(c.DataSeed.Growth)
	for _, share := range []float64{0.5, 0.2, 0.1, 0.05, 0.02, 0.01, 0.005, 0.002, 0.001} {
		expectShares(c.DataSeed.Growth, share, source.References, source.Partitions)
		if p.fits(w, c, u) {
			return share
		}
	}
	return 0
}

func (p *Planner) fitsKubernetes(ctx context.Context, w requestParams, c InstanceConfig) bool {
	c.Backend = BackendKubernetes
	if err := p.Backend(c.Backend).Place(ctx, &c, Adjustable{}); err != nil {
		return false
	}
	return (c.Apply == nil || c.Hosted()) && p.fits(w, c, usage{})
}

// fits plans the size of a changed copy of a plan, and reports whether it would be accepted.
func (p *Planner) fits(w requestParams, c InstanceConfig, u usage) bool {
	return p.planSize(w, &c) == nil && p.checkCapacity(c, u) == nil
}
