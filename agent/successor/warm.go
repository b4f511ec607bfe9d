package successor

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"foreshadow/sql/units"

	"github.com/jackc/pgx/v5"
)

// A successor's cache is warmed by autoprewarm, which loads the pages listed in a file at startup and periodically
// rewrites the file with the cached pages. A physical standby has the primary's file numbers, so the agent can list the
// primary's hot pages in the file, and later read from it how many are cached.
const (
	prewarmLibrary = "pg_prewarm"
	prewarmFile    = "autoprewarm.blocks"
)

// The cache is warm when it holds warmShare of the hot pages. Hot pages fill at most hotShare of shared_buffers.
const (
	warmShare = 0.8
	hotShare  = 0.75
)

const rewarmInterval = time.Hour

// pages is a block range in a relation's main fork.
type pages struct {
	database, tablespace, file int64
	from, to                   int64
	heat                       float64
}

//go:embed hot.sql
var hotSQL string

// hot returns as many of the primary's busiest pages as fit in the successor's cache.
func (src source) hot(ctx context.Context, c Config) ([]pages, error) {
	if !c.Machine.Prewarm {
		return nil, nil
	}
	var all []pages
	err := src.eachDatabase(ctx, func(_ string, conn *pgx.Conn) error {
		rows, _ := conn.Query(ctx, hotSQL) // ForEachRow returns the error
		var p pages
		_, err := pgx.ForEachRow(rows, []any{&p.database, &p.tablespace, &p.file, &p.to, &p.heat}, func() error {
			all = append(all, p)
			return nil
		})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read which pages are hot: %w", err)
	}

	slices.SortStableFunc(all, func(a, b pages) int { return cmp.Compare(b.heat, a.heat) })
	buffers, err := units.ParseSize(c.Machine.Settings["shared_buffers"])
	room := int64(hotShare*float64(buffers)) / 8192
	for i := range all {
		if all[i].to > room { // the newest rows are at the end
			all[i].from = all[i].to - room
			all = all[:i+1]
			break
		}
		room -= all[i].to
	}
	return all, err
}

func (s *successor) startWarm(ctx context.Context, hot []pages) error {
	if err := s.control.Stop(ctx); err != nil {
		return err
	}
	if len(hot) > 0 {
		var b bytes.Buffer
		var n int64
		for _, p := range hot {
			n += p.to - p.from
		}
		fmt.Fprintf(&b, "<<%d>>\n", n)
		for _, p := range hot {
			prefix := p.prefix()
			for block := p.from; block < p.to; block++ {
				b.WriteString(prefix + strconv.FormatInt(block, 10) + "\n")
			}
		}
		if err := s.control.WriteFile(prewarmFile, b.Bytes()); err != nil {
			return err
		}
	}
	s.warmed = time.Now()
	return s.start(ctx)
}

// warmth returns the fraction of the hot pages that are cached. It is unknown until autoprewarm has rewritten its file.
func (s *successor) warmth(hot []pages) (share float64, known bool, err error) {
	if len(hot) == 0 { // the primary has had no reads yet
		return 1, true, nil
	}
	path := filepath.Join(s.control.Dir(), prewarmFile)
	f, err := os.Open(path)
	if err != nil {
		return 0, false, err
	}
	defer f.Close()
	if st, err := f.Stat(); err != nil || !st.ModTime().After(s.warmed) {
		return 0, false, err
	}

	wanted := map[string]pages{} // by line prefix
	var all, there int64
	for _, p := range hot {
		wanted[p.prefix()] = p
		all += p.to - p.from
	}

	for lines := bufio.NewScanner(f); lines.Scan(); {
		line := lines.Bytes()
		at := bytes.LastIndexByte(line, ',') + 1
		if p, is := wanted[string(line[:at])]; is {
			if block, err := strconv.ParseInt(string(line[at:]), 10, 64); err == nil && block >= p.from && block < p.to {
				there++
			}
		}
	}
	return float64(there) / float64(max(all, 1)), true, nil
}

// prefix returns the part of an autoprewarm line before the block number.
func (p pages) prefix() string { return fmt.Sprintf("%d,%d,%d,0,", p.database, p.tablespace, p.file) }
