package workload

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"foreshadow/sql/statement"

	"github.com/jackc/pgx/v5/pgconn"
)

// Calibration holds the parameter values chosen for each statement of a load. Runs that share a Calibration send the
// same calls, so their latencies are comparable. Such runs must not start concurrently.
type Calibration struct {
	Limit time.Duration // total time for trial calls, at most 1/12 per statement; 0 means 1 minute
	Sets  int           // the search for a statement ends when this many parameter sets fit; 0 means 100
	pools map[int]pool  // by statement
}

func (c *Calibration) limit() time.Duration {
	if c == nil || c.Limit == 0 {
		return time.Minute
	}
	return c.Limit
}

type pool []candidate

type candidate struct {
	picks    []int          // for each parameter, an index in its choices
	literals map[int]string // by parameter index; they take precedence over the picks
	draw     draw
	values   [][]byte // nil in a pool if each call draws new values
	rows     float64  // returned by the trial call
	err      error    // of the trial call
	until    float64  // cumulative weight in a pool
}

// with returns a variant that has a constant for a parameter.
func (c candidate) with(index int, value string) candidate {
	literals := map[int]string{}
	maps.Copy(literals, c.literals)
	literals[index] = value
	c.literals = literals
	return c
}

func (c candidate) hasSourcesOf(other candidate) bool {
	return slices.Equal(c.picks, other.picks) && maps.Equal(c.literals, other.literals)
}

const (
	firstTrials = 32 // calls with the most likely sources
	maxTrials   = 500

	quickMilliseconds = 200  // per call on the primary; a timeout of such a statement is due to its parameters
	excessRows        = 1000 // per row that a call returns on the primary
)

func (r *recipe) values(d draw) [][]byte {
	if len(r.pool) == 0 {
		return r.fill(r.firstChoices(), d)
	}
	i, _ := slices.BinarySearchFunc(r.pool, d.share(unrelatedRow, 5), func(c candidate, at float64) int {
		return cmp.Compare(c.until, at)
	})
	c := r.pool[min(i, len(r.pool)-1)]
	if c.values != nil {
		return slices.Clone(c.values)
	}
	return r.fill(c, d)
}

func (r *recipe) firstChoices() candidate { return candidate{picks: make([]int, len(r.choices))} }

// fill draws a value from the picked source of each parameter. After a migration, a parameter may have fewer sources.
func (r *recipe) fill(c candidate, d draw) [][]byte {
	out := make([][]byte, len(r.choices))
	for i, sources := range r.choices {
		out[i] = sources[min(c.picks[i], len(sources)-1)](d)
	}
	for i, value := range c.literals {
		out[i] = []byte(value)
	}
	return out
}

func (p pool) fixed() (n int) {
	for _, c := range p {
		if c.values != nil {
			n++
		}
	}
	return n
}

// calibrate chooses the parameters of every statement by trial calls, which are rolled back. The statements that take
// the most time on the primary come last and get any unused time.
func (l *load) calibrate(ctx context.Context, conn *pgconn.PgConn) {
	c := l.o.Calibration
	if c.pools == nil {
		c.pools = map[int]pool{}
	}

	var order []int
	for i, r := range l.recipes {
		if r == nil || l.remembered(i) != nil {
			continue
		}
		var known bool
		if r.pool, known = c.pools[i]; !known && (len(r.guessed) > 0 || slices.ContainsFunc(r.choices, adjustable)) {
			order = append(order, i)
		}
	}

	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(l.o.Statements[a].Time, l.o.Statements[b].Time) })
	limit := c.limit()
	end := time.Now().Add(limit)
	for n, i := range order {
		r, allowed := l.recipes[i], min(limit/12, time.Until(end)/time.Duration(len(order)-n))
		query(ctx, conn, fmt.Sprintf("SET statement_timeout = %d", max(allowed, time.Second).Milliseconds()))
		s := search{recipe: r, likely: r.firstChoices()}
		s.searchOptions = searchOptions{conn: conn, types: l.types[i], random: rand.New(rand.NewPCG(l.o.Seed, 1)),
			want: r.expected, deadline: time.Now().Add(allowed), poolSize: cmp.Or(c.Sets, 100)}
		if s.anyRows = !r.measured || r.Aggregate; s.anyRows {
			s.want = 1
		}
		r.pool = s.run(ctx)
		if primary := l.o.Statements[i]; primary.Measured && primary.Time <= quickMilliseconds*primary.Rate {
			r.pool = s.avoidExcess(ctx, r.pool)
		}
		r.states.dropReplaced(s.likely)
		c.pools[i] = r.pool
	}
	query(ctx, conn, "RESET statement_timeout")
}

func adjustable(choices []source) bool { return len(choices) > 1 }

// search looks for parameters with which one statement returns a given number of rows on average.
type search struct {
	*recipe
	searchOptions
	likely    candidate // the most likely sources with which calls succeed
	trials    int
	found     []candidate // successful candidates
	failures  []candidate
	excessive []candidate // timed out, or found far too many rows
}

type searchOptions struct {
	conn     *pgconn.PgConn
	types    []uint32
	random   *rand.Rand
	deadline time.Time
	poolSize int
	want     float64
	anyRows  bool // the row count is unknown, so any non-empty result counts as one row
}

// run keeps the most likely sources if they fit or nothing better is found. Otherwise it mutates the closest
// candidates from below and above until enough of them fit.
func (s *search) run(ctx context.Context) pool {
	going := func() bool { return s.trials < maxTrials && time.Now().Before(s.deadline) && ctx.Err() == nil }
	s.tryLikely(ctx, going)
	s.repair(ctx)
	likelyFits := s.fits()
	if rare := s.findRareState(ctx, likelyFits); rare != nil {
		return rare
	}
	if likelyFits || len(s.variable()) == 0 {
		return s.likelyPool()
	}

	for going() {
		below, above := s.closest()
		chosen := s.mix(below, above)
		fitting := len(chosen) > 0 && distance(chosen.mean(), s.want) < math.Log(1.3)
		if fitting && len(chosen) >= s.poolSize {
			break
		}
		parents := [][]candidate{below, above}[s.random.IntN(2)]
		if len(parents) == 0 || fitting {
			parents = chosen
		}
		parent := s.likely
		if len(parents) > 0 {
			parent = parents[s.random.IntN(len(parents))]
		}
		s.vary(ctx, parent, fitting)
	}

	chosen := s.mix(s.closest())
	if s.want > 0 && chosen.mean() == 0 {
		return s.likelyPool()
	}
	return s.unpinValues(chosen)
}

// tryLikely makes the first trials.
func (s *search) tryLikely(ctx context.Context, going func() bool) {
	for s.trials == 0 || s.trials < firstTrials && going() {
		s.try(ctx, s.likely, draw(s.random.Uint64()))
		if s.trials >= firstTrials/2 && s.fits() {
			return
		}
	}
}

func (s *search) likelyPool() pool {
	if s.likely.hasSourcesOf(s.firstChoices()) {
		return nil
	}
	return pool{{picks: s.likely.picks, literals: s.likely.literals, until: 1}}
}

// overtime returns the condition for the few trials on which a verdict can depend. They get their own time.
func (s *search) overtime(ctx context.Context) func() bool {
	end := time.Now().Add(time.Second)
	return func() bool { return ctx.Err() == nil && (time.Now().Before(end) || time.Now().Before(s.deadline)) }
}

// variable returns the indexes of the parameters whose sources are varied to match the rows per call.
func (r *recipe) variable() (indexes []int) {
	for i, sources := range r.choices {
		if adjustable(sources) && !slices.Contains(r.stored, i) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// avoidExcess tries a few constants if the search has used up its time on values that select far too many rows. That
// happens with a queue, whose statement asks for the one state that hardly any row has.
func (s *search) avoidExcess(ctx context.Context, chosen pool) pool {
	if s.trials == 0 || len(s.excessive) < s.trials {
		return chosen
	}

	const attempts = 3
	first := s.excessive[0]
	last := s.trials + attempts
	for _, i := range s.variable() {
		sources := s.choices[i]
		for pick := len(sources) - 1; pick > 0 && s.trials < last; pick-- {
			if bytes.Equal(sources[pick](first.draw), first.values[i]) {
				continue
			}
			c := candidate{picks: slices.Clone(first.picks), literals: first.literals, until: 1}
			c.picks[i] = pick
			rejected := len(s.excessive) + len(s.failures)
			s.try(ctx, c, first.draw)
			if len(s.excessive)+len(s.failures) == rejected {
				return pool{c}
			}
		}
	}
	return chosen
}

// vary tries a candidate with other rows, other sources for some parameters, or both.
func (s *search) vary(ctx context.Context, c candidate, fitting bool) {
	change := 0.8 // probability of changing the first source
	if fitting {
		change = 0.1
	}
	picks := slices.Clone(c.picks)
	variable := s.variable()
	for ; s.random.Float64() < change; change = 0.5 {
		i := variable[s.random.IntN(len(variable))]
		picks[i] = (picks[i] + 1 + s.random.IntN(len(s.choices[i])-1)) % len(s.choices[i])
	}
	if slices.Equal(picks, c.picks) || s.random.IntN(2) == 0 {
		c.draw = draw(s.random.Uint64())
	}
	c.picks = picks
	s.try(ctx, c, c.draw)
}

// try calls the statement in a transaction that is rolled back.
func (s *search) try(ctx context.Context, sources candidate, d draw) candidate {
	s.trials++
	c := candidate{picks: sources.picks, literals: sources.literals, draw: d, values: s.fill(sources, d)}
	var batch pgconn.Batch
	batch.ExecParams("BEGIN", nil, nil, nil, nil)
	batch.ExecParams(s.SQL, c.values, s.types, nil, nil)
	batch.ExecParams("ROLLBACK", nil, nil, nil, nil)
	results := s.conn.ExecBatch(ctx, &batch)
	for results.NextResult() {
		result, zero := results.ResultReader(), false
		for result.NextRow() {
			zero = s.Aggregate && strings.Trim(string(result.Values()[0]), "0.") == ""
		}
		tag, _ := result.Close() // results.Close returns the error
		if !zero {
			c.rows += float64(tag.RowsAffected())
		}
	}

	c.err = results.Close()
	if code(c.err) == timedOut || c.rows > excessRows*(s.want+1) {
		s.excessive = append(s.excessive, c)
	}
	if c.err != nil {
		query(ctx, s.conn, "ROLLBACK")
		s.failures = append(s.failures, c)
		return c
	}
	if s.anyRows {
		c.rows = min(c.rows, 1)
	}
	s.found = append(s.found, c)
	return c
}

// fits reports whether all trials have succeeded and their mean, within two standard errors, is close to the target.
func (s *search) fits() bool {
	n, mean := float64(len(s.found)), average(s.found)
	squares := 0.0
	for _, c := range s.found {
		squares += (c.rows - mean) * (c.rows - mean)
	}
	doubt := 2 * math.Sqrt(squares) / n
	return len(s.failures) == 0 && (s.anyRows && mean >= 0.25 || mean-doubt >= s.want/1.6 && mean+doubt <= s.want*1.6)
}

// distance returns the absolute log ratio of two row counts. Both are offset by 0.1, so that zero is close to a
// fraction of a row.
func distance(a, b float64) float64 { return math.Abs(math.Log((a + 0.1) / (b + 0.1))) }

// closest returns the best candidates at or below the target row count, and the best above it. Each source other than
// the most likely one adds a penalty.
func (s *search) closest() (below, above []candidate) {
	cost := func(c candidate) float64 {
		sum := distance(c.rows, s.want)
		for i, pick := range c.picks {
			if pick != s.likely.picks[i] {
				sum += 0.25 * float64(min(max(pick, 1), 3))
			}
		}
		return sum
	}
	best := map[bool]float64{true: math.Inf(1), false: math.Inf(1)}
	for _, c := range s.found {
		best[c.rows > s.want] = min(best[c.rows > s.want], cost(c))
	}
	for _, c := range s.found {
		switch {
		case cost(c) > best[c.rows > s.want]+0.45:
		case c.rows > s.want:
			above = append(above, c)
		default:
			below = append(below, c)
		}
	}
	return below, above
}

// mix weights two sets of candidates so that their mean equals the target. A set that is close enough is used alone.
func (s *search) mix(below, above []candidate) (out pool) {
	low, high := average(below), average(above)
	share := (s.want - low) / (high - low) // weight of the set above
	switch {
	case len(above) == 0 || len(below) > 0 && low >= s.want/1.2:
		share = 0
	case len(below) == 0 || high <= s.want*1.2:
		share = 1
	}
	sum := 0.0
	for i, side := range [][]candidate{below, above} {
		for _, c := range side {
			if weight := [...]float64{1 - share, share}[i] / float64(len(side)); weight > 0 {
				sum += weight
				c.until = sum
				out = append(out, c)
			}
		}
	}
	return out
}

// unpinValues lets candidates draw new values for each call if all trials with their sources gave similar results,
// because a few fixed keys would stay cached. Writes always draw new values, because fixed keys would cause lock waits
// or be deleted.
func (s *search) unpinValues(chosen pool) pool {
	same := func(all []candidate, c candidate) []candidate {
		return slices.DeleteFunc(slices.Clone(all), func(o candidate) bool { return !o.hasSourcesOf(c) })
	}
	for i, c := range chosen {
		all := same(s.found, c)
		alike := !slices.ContainsFunc(all, func(o candidate) bool { return distance(o.rows, c.rows) > math.Log(1.5) })
		if s.Kind == statement.Write || alike && len(all) >= 8 && len(same(s.failures, c)) == 0 {
			chosen[i].values = nil
		}
	}
	return chosen
}

func (p pool) mean() (sum float64) {
	before := 0.0
	for _, c := range p {
		sum, before = sum+c.rows*(c.until-before), c.until
	}
	return sum
}

func average(all []candidate) (sum float64) {
	for _, c := range all {
		sum += c.rows
	}
	return sum / float64(max(1, len(all)))
}
