// Package prometheus converts the history of postgres_exporter and node_exporter in Prometheus to samples of the
// agent's series. The import command decides where the samples go.
package prometheus

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
)

// Options configures Read. Header is sent with every request. Database is the name that postgres_exporter reports.
// Postgres and Node are additional label matchers for each exporter, such as instance="db1:9187". Mountpoint is where
// the primary's data is mounted. Retry is the initial backoff; zero means one second.
type Options struct {
	URL        string
	Header     http.Header
	From, To   time.Time
	Database   string
	Postgres   string
	Node       string
	Mountpoint string
	Retry      time.Duration
	Progress   func(Progress)
}

// Progress reports how much of the time range has been read for Series, and the number of values so far.
type Progress struct {
	Series      string
	Done, Total time.Duration
	Values      int
}

// Read passes the samples of all series to use, by source and time, and returns the names of series without history.
func Read(ctx context.Context, o Options, use func([]forecast.Sample) error) (missing []string, err error) {
	base, err := url.Parse(o.URL)
	if err != nil || base.Scheme != "http" && base.Scheme != "https" || base.Host == "" {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "invalid address of Prometheus").
			WithHint("Give a URL such as http://prometheus:9090.")
	}
	if base.User != nil {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "address of Prometheus must not contain credentials").
			WithHint("Use --user and --password-file, or --token-file.")
	}

	if !o.From.Before(o.To) {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "start time must be before end time").
			WithDetail("The start is %s, the end %s.", o.From.Format(time.RFC3339), o.To.Format(time.RFC3339))
	}
	o.Retry = cmp.Or(o.Retry, time.Second)
	if o.Progress == nil {
		o.Progress = func(Progress) {}
	}

	c := &client{o: o, endpoint: base.JoinPath("api/v1/query_range").String()}
	for i := range exporters {
		if err := c.checkOneServer(ctx, &exporters[i]); err != nil {
			return nil, err
		}
	}

	for i := range sources {
		n, err := c.read(ctx, &sources[i], use)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", sources[i].Name, err)
		}
		if n == 0 {
			missing = append(missing, sources[i].Name)
		}
	}

	if len(missing) == len(sources) {
		return nil, sqlerr.New(sqlerr.UndefinedObject, "no history of database %q in Prometheus", o.Database).
			WithHint("Check that Prometheus scrapes postgres_exporter and node_exporter, and that the name and selectors match.")
	}
	return missing, nil
}

// checkOneServer rejects matchers that select several servers at the same time, because the queries would add them up.
// Consecutive servers, as after a failover or a pod restart, are accepted.
func (c client) checkOneServer(ctx context.Context, e *exporter) error {
	c.o.Progress = func(Progress) {}
	servers, names := map[time.Time]float64{}, map[string]bool{}
	_, err := c.read(ctx, &e.servers, func(samples []forecast.Sample) error {
		for _, s := range samples {
			servers[s.At] += s.Value
			names[s.Series.Object] = true
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("list the servers of %s: %w", e.name, err)
	}
	days := len(servers)
	maps.DeleteFunc(servers, func(_ time.Time, n float64) bool { return n <= 1 })
	if len(servers) <= days/20 {
		return nil
	}
	list := slices.Sorted(maps.Keys(names))
	return sqlerr.New(sqlerr.InvalidParameterValue, "Prometheus has metrics of %s for several servers", e.name).
		WithDetail("The label instance has values such as %q.", list[:min(len(list), 10)]).
		WithHint("Select the primary with label matchers, such as %s 'instance=%q'.", e.flag, list[0])
}

type client struct {
	o        Options
	endpoint string
}

// retryableError is a failure that another attempt may avoid. If large is set, only a smaller query can succeed.
type retryableError struct {
	error
	large bool
}

func (a retryableError) Unwrap() error { return a.error }

// read queries one source in chunks. It retries with smaller chunks, and backs off if the server is busy or
// unreachable.
func (c *client) read(ctx context.Context, s *source, use func([]forecast.Sample) error) (n int, err error) {
	from, to := c.o.From.Truncate(s.Step), c.o.To.Truncate(s.Step)
	most, query := chunkSteps*s.Step, s.text(&c.o)
	chunk, failed := most, 0
	backoff := pace.Backoff{First: c.o.Retry, Max: 30 * time.Second, Factor: 3, Jitter: 0.2}
	for at := from; at.Before(to); {
		end := at.Add(chunk)
		if end.After(to) {
			end = to
		}

		found, err := c.query(ctx, query, at.Add(s.Step), end, s.Step)
		var a retryableError
		if errors.As(err, &a) && (a.large && chunk > s.Step || !a.large && failed < tries-1) {
			chunk = max((chunk / 2).Truncate(s.Step), s.Step)
			if a.large {
				most = chunk
				continue
			}
			failed++
			if !pace.Sleep(ctx, backoff.Pause(failed)) {
				return n, ctx.Err()
			}
			continue
		}
		if err != nil {
			return n, err
		}

		samples := s.samples(found)
		if len(samples) > 0 {
			if err := use(samples); err != nil {
				return n, err
			}
		}
		n, at = n+len(samples), end
		chunk, failed = min(2*chunk, most), 0
		c.o.Progress(Progress{Series: s.Name, Done: at.Sub(from), Total: to.Sub(from), Values: n})
	}
	return n, nil
}

// chunkSteps is far below Prometheus's limit of 11,000 points per series. tries limits consecutive attempts.
const (
	chunkSteps = 720
	maxAnswer  = 256 << 20
	tries      = 5
)

type timeSeries struct {
	Metric map[string]string `json:"metric"`
	Values []value           `json:"values"`
}

// value is a point, encoded in JSON as [seconds, "text"].
type value struct {
	at time.Time
	v  float64
}

func (v *value) UnmarshalJSON(b []byte) error {
	var seconds float64
	var text string
	if err := json.Unmarshal(b, &[2]any{&seconds, &text}); err != nil {
		return err
	}
	n, err := strconv.ParseFloat(text, 64)
	v.at, v.v = time.UnixMilli(int64(math.Round(seconds*1000))).UTC(), n
	return err
}

// answer is the envelope of all responses.
type answer struct {
	Status    string   `json:"status"`
	ErrorType string   `json:"errorType"`
	Error     string   `json:"error"`
	Warnings  []string `json:"warnings"` // the response is incomplete, e.g. because a store was down
	Data      struct {
		ResultType string       `json:"resultType"`
		Result     []timeSeries `json:"result"`
	} `json:"data"`
}

func (c *client) query(ctx context.Context, query string, from, to time.Time, step time.Duration) ([]timeSeries, error) {
	values := url.Values{"query": {query}, "start": {from.Format(time.RFC3339)}, "end": {to.Format(time.RFC3339)},
		"step": {strconv.Itoa(int(step.Seconds()))}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.endpoint+"?"+values.Encode(), nil)
	if err != nil {
		return nil, err
	}
	if c.o.Header != nil {
		request.Header = c.o.Header.Clone()
	}

	response, err := (&http.Client{Timeout: 2 * time.Minute}).Do(request)
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok { // url.Error would include the whole query
			err = u.Err
		}
		return nil, retryableError{error: sqlerr.New(sqlerr.ConnectionFailure, "could not connect to Prometheus: %s", err)}
	}
	defer response.Body.Close()

	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer+1))
	if err != nil {
		return nil, retryableError{error: sqlerr.New(sqlerr.ConnectionFailure, "connection to Prometheus was lost: %s", err)}
	}
	if len(body) > maxAnswer {
		return nil, retryableError{sqlerr.New(sqlerr.ProtocolViolation, "response of Prometheus exceeds %d MB", maxAnswer>>20),
			true}
	}
	return parseResponse(response.StatusCode, body)
}

// parseResponse parses a response. An execution error means that the query would load more samples than the server allows.
func parseResponse(status int, body []byte) ([]timeSeries, error) {
	var a answer
	err := json.Unmarshal(body, &a)
	// Prometheus 2.48 to 2.53 lists hints about the query among the warnings.
	a.Warnings = slices.DeleteFunc(a.Warnings, func(w string) bool { return strings.HasPrefix(w, "PromQL info:") })
	switch {
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return nil, sqlerr.New(sqlerr.InvalidAuthorization, "Prometheus rejected the credentials (HTTP %d)", status).
			WithHint("Use --token-file, or --user and --password-file.")
	case status == http.StatusTooManyRequests || status >= 500:
		return nil, retryableError{error: sqlerr.New(sqlerr.ConnectionFailure, "Prometheus is not available (HTTP %d): %s",
			status, cmp.Or(a.Error, excerpt(body)))}
	case err == nil && a.Status == "error":
		refused := sqlerr.New(sqlerr.InvalidParameterValue, "Prometheus rejected the query (%s): %s", a.ErrorType, a.Error)
		if a.ErrorType == "execution" {
			return nil, retryableError{refused, true}
		}
		return nil, refused
	case err != nil || a.Status != "success":
		return nil, sqlerr.New(sqlerr.ProtocolViolation, "unexpected response from Prometheus (HTTP %d): %s", status,
			excerpt(body)).WithHint("Give the address of its web page, without /api.")
	case a.Data.ResultType != "matrix":
		return nil, sqlerr.New(sqlerr.ProtocolViolation, "Prometheus returned a %s instead of a matrix",
			a.Data.ResultType)
	case len(a.Warnings) > 0:
		return nil, retryableError{error: sqlerr.New(sqlerr.ConnectionFailure, "response of Prometheus is incomplete: %s",
			strings.Join(a.Warnings, "; ")).
			WithHint("Nothing was imported. Retry when all stores are available, or import fewer days.")}
	}
	return a.Data.Result, nil
}

// excerpt returns the beginning of a response's body.
func excerpt(body []byte) string {
	text := strings.Join(strings.Fields(string(body)), " ")
	return text[:min(len(text), 200)]
}
