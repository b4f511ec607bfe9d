package orchestrator

import (
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// minDefaultMemory is the default memory of a small local instance.
const minDefaultMemory = 256 << 20

// podCPU returns the default CPU request of a pod, in thousandths of a core, and its limit in cores. The request is a
// quarter of a core for each gigabyte of data, but leaves half of a node like the agent's to other pods.
func (o *Options) podCPU(bytes int64) (request, limit int) {
	request = min(250*int(1+bytes>>30), 500*o.CPU)
	return request, min(4+request/500, o.CPU)
}

// memoryWithCopies includes the memory that all named copies share.
func (c *InstanceConfig) memoryWithCopies() int64 {
	return c.InstanceSize.Memory * int64(1+min(c.Copies, 1))
}

// memoryBalance returns the memory that the other local instances leave, and how much of it c needs.
func (p *planner) memoryBalance(c InstanceConfig) (available, need int64) {
	available, need = p.opts.LocalMemory, c.memoryWithCopies()
	for _, i := range p.registry.all() {
		r := p.registry.recordOf(i)
		if r.Config.hostName() != c.hostName() && r.Copy == nil && r.State != Failed && r.Config.Backend != onKubernetes {
			available -= r.Config.memoryWithCopies()
			if r.Config.Name == c.Name { // a rebuilt instance has no copies until its old server is gone
				need = max(c.InstanceSize.Memory, need-r.Config.memoryWithCopies())
			}
		}
	}
	return available, need
}

// reduceDefaultMemory leaves half of the container's available memory for a rebuild or for further instances.
func (p *planner) reduceDefaultMemory(c *InstanceConfig) {
	if c.Backend == onKubernetes || p.opts.LocalMemory == 0 {
		return
	}

	available, _ := p.memoryBalance(*c)
	share := available / 2
	if c.Copies > 0 {
		share /= 2
	}
	memory := min(c.InstanceSize.Memory, max(share>>20<<20, minDefaultMemory))
	c.resize(c.InstanceSize.CPU, memory, c.NetworkConfiguration.MaxConnections)
}

// checkMemory returns an error if a local instance does not fit into the container beside the other ones.
func (p *planner) checkMemory(c InstanceConfig) error {
	if c.Backend == onKubernetes || p.opts.LocalMemory == 0 {
		return nil
	}

	available, need := p.memoryBalance(c)
	if need <= available {
		return nil
	}

	return sqlerr.New(sqlerr.OutOfMemory, "not enough memory for predictive instance %q", c.Name).
		WithDetail("The instance needs %s. Local instances may have %s in total, of which %s is available.",
			units.Size(need), units.Size(p.opts.LocalMemory), units.Size(max(available, 0))).
		WithHint("Decrease memory, drop another instance, use backend = kubernetes, " +
			"or raise the memory limit of the agent's container or service.")
}
