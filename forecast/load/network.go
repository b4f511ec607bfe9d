package load

import (
	_ "embed"
	"encoding/binary"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
)

// The relation between the models' disagreement and the error of their weighted median is similar for all series. A
// small neural network was trained on many series to predict that error (TestTrain).

//go:embed network.bin
var networkFile []byte

var learned = readNetwork(networkFile)

// widths are the layer sizes, from the inputs to the output.
var widths = []int{2*len(pool) + 5, 64, 32, 1}

// network holds a weight matrix per layer, with one row per input and one for the bias.
type network [][]float64

func newNetwork() network {
	n := make(network, len(widths)-1)
	for i := range n {
		n[i] = make([]float64, (widths[i]+1)*widths[i+1])
	}
	return n
}

// readNetwork decodes the weights from little-endian 32-bit floats.
func readNetwork(file []byte) network {
	n := newNetwork()
	for _, layer := range n {
		for i := range layer {
			layer[i] = float64(math.Float32frombits(binary.LittleEndian.Uint32(file)))
			file = file[4:]
		}
	}
	return n
}

// run evaluates the network. values[0] holds the inputs, and the other layers are overwritten.
func (n network) run(values [][]float64) float64 {
	for i, layer := range n {
		x, out := values[i], values[i+1]
		width := len(out)
		copy(out, layer[len(x)*width:])
		for j, v := range x {
			if v != 0 {
				floats.AddScaled(out, v, layer[j*width:(j+1)*width])
			}
		}
		if i < len(n)-1 {
			for j, v := range out {
				out[j] = max(v, 0)
			}
		}
	}
	return values[len(n)][0]
}

// layers allocates the activations of all layers.
func layers() [][]float64 {
	out := make([][]float64, len(widths))
	for i, w := range widths {
		out[i] = make([]float64, w)
	}
	return out
}

// The network was trained on hourly series of two weeks or more, for the first two days after an origin.
const (
	hoursOfDay     = 24
	networkHistory = 14 * hoursOfDay
	networkSteps   = 2 * hoursOfDay
	// The fraction of the correction that is applied is trust minus the median's typical error, relative to the spread
	// of the series. For barely predictable series, the network is no better than the median. The value was chosen on
	// held-out series.
	trust = 0.5
)

// mixture is the network's input: the models' paths after an origin, their weights, their median and its typical error.
type mixture struct {
	paths   [][]float64
	weights []float64
	median  []float64
	usual   float64
}

// inputs encodes the models' disagreement at step k, in units of the typical error.
func (m mixture) inputs(k int, x []float64) {
	off := func(v float64) float64 { return min(max((v-m.median[k])/m.usual, -6), 6) }
	for i, path := range m.paths {
		x[2*i], x[2*i+1] = 0, m.weights[i]
		if path != nil {
			x[2*i] = off(path[k])
		}
	}
	x = x[2*len(m.paths):]
	x[0], x[1], x[2] = float64(k)/networkSteps, math.Exp(-float64(k)/3), math.Log(max(m.usual, 0.01))
	x[3], x[4] = off(m.median[min(k+1, len(m.median)-1)]), off(m.median[max(k-1, 0)])
}

// correct applies the network's correction to the medians of all origins.
func (r *run) correct(weights []float64) {
	usual := r.usualError()
	if r.p.cycle != hoursOfDay || len(r.p.filled) < networkHistory || !(usual > 0 && usual < trust) {
		return
	}
	values := layers()
	for i, median := range r.chosen {
		m := mixture{r.paths[i], weights, median, usual}
		r.chosen[i] = slices.Clone(median)
		for k := range min(len(median), networkSteps) {
			m.inputs(k, values[0])
			r.chosen[i][k] = r.p.scale.clip(median[k] + (trust-usual)*usual*learned.run(values))
		}
	}
}

// usualError returns the selected path's mean error at the earlier origins, on the model's scale, or NaN if there are
// none.
func (r *run) usualError() float64 {
	var sum, n float64
	for i, origin := range r.origins {
		for k, v := range r.chosen[i] {
			if t := origin + k; !r.p.missing[t] {
				sum, n = sum+math.Abs(r.p.onScale[t]-v), n+1
			}
		}
	}
	return sum / n
}
