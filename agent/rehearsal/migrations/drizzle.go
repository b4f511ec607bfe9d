package migrations

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/cluster/textfile"
	"foreshadow/sql/sqlerr"
)

// drizzle has two layouts. Before version 1, meta/_journal.json lists the files, each with the time at which it was
// generated. From version 1, each migration is a directory whose name begins with that time.
var drizzle = &tool{
	name:          "drizzle",
	rule:          "it runs all pending files in one transaction",
	marks:         isDrizzleFile,
	layout:        recursive,
	identify:      identifyDrizzle,
	compare:       byName,
	open:          openDrizzle,
	arrange:       arrangeDrizzle,
	history:       "__drizzle_migrations",
	historySchema: "drizzle",
	hasTextKeys:   true,
	verify: func(_ *reader, m *migration, e ledger.Entry) (state, error) {
		return compareChecksum(e, sha256Checksums(m.content)...), nil
	},
	parse:         parseDrizzle,
	howToRunAlone: "begin the file with COMMIT, and write " + drizzleBreakpoint + " after each statement",
}

const (
	drizzleBreakpoint = "--> statement-breakpoint"
	drizzleJournal    = "meta/_journal.json"
)

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func isDrizzleFile(f *file) bool {
	if f.base() == "migration.sql" {
		return exists(filepath.Join(f.directory(), "snapshot.json")) || strings.Contains(f.content, drizzleBreakpoint)
	}
	return f.isSQL() && exists(filepath.Join(f.directory(), drizzleJournal))
}

func identifyDrizzle(f *file) *migration {
	if m := identifyPrisma(f); m != nil || !f.isSQL() {
		return m
	}
	return &migration{key: f.base(), version: parseVersion(f.base())}
}

// drizzleSetting matches a constant in the object migrations of drizzle.config.ts, and drizzleMigrations that object.
var (
	drizzleMigrations = regexp.MustCompile(`\bmigrations["']?\s*:\s*\{[^}]*`)
	drizzleSetting    = regexp.MustCompile("\\b(table|schema)[\"']?\\s*:\\s*[\"'`]([^\"'`]+)")
	scriptComment     = regexp.MustCompile(`(?m)^\s*//.*`)
)

func openDrizzle(r *reader) error {
	r.runsAtOnce = true
	r.ignoresChanges = true

	for _, directory := range r.settingsDirectories() {
		for _, extension := range []string{"json", "cjs", "mjs", "js", "mts", "ts"} {
			text, _ := textfile.Read(filepath.Join(directory, "drizzle.config."+extension)) // most are missing
			object := drizzleMigrations.Find(scriptComment.ReplaceAll(text, nil))
			for _, setting := range drizzleSetting.FindAllStringSubmatch(string(object), -1) {
				if setting[1] == "table" {
					r.historyName = setting[2]
				} else {
					r.historySchema = setting[2]
				}
			}
		}
	}
	return nil
}

// arrangeDrizzle returns the migrations of each of Drizzle's directories, in its order.
func arrangeDrizzle(r *reader, files []*migration) (all []*migration, err error) {
	var homes []string
	byHome := map[string][]*migration{}
	for _, m := range files {
		home := r.tool.home(m.file)
		byHome[home] = append(byHome[home], m)
		if isDrizzleFile(m.file) && !slices.Contains(homes, home) {
			homes = append(homes, home)
		}
	}
	if len(homes) == 0 || r.isSingle && !r.Pending { // the user has chosen the tool or the file
		return files, nil
	}
	if len(homes) > 1 && r.Pending {
		return nil, refuse(r.Path, "several directories of Drizzle are below it", "Give one of them to --migration.")
	}

	for _, m := range files {
		if !slices.Contains(homes, r.tool.home(m.file)) {
			r.skip(m.name, "ignored by drizzle")
		}
	}
	for _, home := range homes {
		listed, err := r.orderByJournal(filepath.Join(home, drizzleJournal), byHome[home])
		if err != nil {
			return nil, err
		}
		all = append(all, listed...)
	}
	return all, nil
}

// orderByJournal returns the files in the order of the journal, with its times as their keys. Those that it does not
// list are placed by their names.
func (r *reader) orderByJournal(path string, files []*migration) (ordered []*migration, err error) {
	if !exists(path) {
		for _, m := range files {
			if m.base() != "migration.sql" {
				r.ignore(m, "it is not in a directory of its own")
			}
		}
		return files, nil
	}

	var journal struct {
		Entries []struct {
			Tag  string
			When int64
		}
	}
	text, err := textfile.Read(path)
	if err != nil || json.Unmarshal(text, &journal) != nil {
		return nil, refuse(path, "the journal cannot be read", "Correct it; it may have a conflict from a merge.")
	}
	if len(journal.Entries) == 0 {
		r.assume("the files run in the order of their names, although %s lists none", drizzleJournal)
		return files, nil
	}

	r.hasJournal = true
	unlisted := slices.Clone(files)
	for _, entry := range journal.Entries {
		i := slices.IndexFunc(unlisted, func(m *migration) bool { return m.base() == entry.Tag+".sql" })
		if i >= 0 {
			unlisted[i].key = strconv.FormatInt(entry.When, 10)
			ordered = append(ordered, unlisted[i])
			unlisted = slices.Delete(unlisted, i, i+1)
		} else if !r.isSingle && !exists(filepath.Join(path, "../..", entry.Tag+".sql")) {
			return nil, refuse(path, "Drizzle fails, because "+entry.Tag+".sql is missing", "Add the file, or remove its entry.")
		}
	}

	for _, m := range unlisted {
		if isSupabaseMigration(m.file) && r.Tool == "" {
			m.assumption = "the Supabase CLI runs " + m.name + ", which Drizzle does not; --tool names the tool"
		} else {
			r.ignore(m, drizzleJournal+" does not list it")
		}

		position := len(ordered)
		for position > 0 && byName(ordered[position-1], m) > 0 {
			position--
		}
		ordered = slices.Insert(ordered, position, m)
	}
	return ordered, nil
}

// keyDrizzleEntries gives the entries the keys of Drizzle 1, which are names. It finds the name of an older entry by its
// time, or else by its checksum.
func (r *reader) keyDrizzleEntries(entries []ledger.Entry, all []*migration) []ledger.Entry {
	if r.hasJournal {
		return entries
	}

	const timeLayout = "20060102150405"
	byTime := map[string][]string{}
	byChecksum := map[string]string{}
	for _, m := range slices.Backward(all) {
		prefix := m.key[:min(len(m.key), len(timeLayout))]
		byTime[prefix] = append(byTime[prefix], m.key)
		for _, checksum := range sha256Checksums(m.content) {
			byChecksum[checksum] = m.key
		}
	}

	keyed := slices.Clone(entries)
	for i, e := range entries {
		milliseconds, _ := strconv.ParseInt(e.Key, 10, 64) // an entry without a time can still match by its checksum
		sameTime := byTime[time.UnixMilli(milliseconds).UTC().Format(timeLayout)]
		if e.Name == "" && len(sameTime) == 1 {
			keyed[i].Key = sameTime[0]
		} else {
			keyed[i].Key = cmp.Or(e.Name, byChecksum[e.Checksum], e.Key)
		}
	}
	return keyed
}

// selectFromJournal applies Drizzle's rule to the migrations that the history lacks: it runs those that are newer than
// its newest entry, and never the others.
func (r *reader) selectFromJournal(h *history, all, unrecorded []*migration) (pending []*migration, err error) {
	var newest version
	checksums := map[string]bool{}
	for key, entries := range h.entries {
		if generated := parseVersion(key); generated.compare(newest) > 0 {
			newest = generated
		}
		checksums[entries[0].Checksum] = true
	}
	isRecorded := func(m *migration) bool { return len(h.entries[m.key]) > 0 }
	firstRecorded := slices.IndexFunc(all, isRecorded)

	for _, m := range unrecorded {
		isListed := m.key != m.base()
		switch {
		case !isListed || parseVersion(m.key).compare(newest) > 0:
			pending = append(pending, m)
		case slices.ContainsFunc(sha256Checksums(m.content), func(sum string) bool { return checksums[sum] }):
			r.skip(m.name, "recorded in "+h.table.String())
		case slices.Index(all, m) < firstRecorded: // the history began on an existing database
			r.skip(m.name, "precedes the first entry of "+h.table.String())
		case slices.ContainsFunc(all[slices.Index(all, m):], isRecorded): // earlier deployments have passed over it
			r.skip(m.name, "older than an entry of "+h.table.String())
			r.assume("%s need not reach production: %s lacks it, and Drizzle will never run it", m.name, h.table)
		default:
			return nil, sqlerr.New(sqlerr.ObjectNotInState, "%s: Drizzle would never run this migration, because %s has a "+
				"newer one", m.path, h.table).
				WithHint("Update the branch, and generate it again. If it was applied in another way, add --after %s.", m.name)
		}
	}
	return pending, nil
}

func parseDrizzle(_ *reader, _ *migration, text string) ([]unit, error) {
	return []unit{{queries: strings.Split(text, drizzleBreakpoint)}}, nil
}
