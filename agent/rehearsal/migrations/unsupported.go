package migrations

import (
	"regexp"
)

// unsupportedTools lists other tools, each with a pattern for the path of a file that only they have. Their transactions or
// their choice of files differ from those of plain files.
var unsupportedTools = []struct {
	name string
	path *regexp.Regexp
	hint string
}{
	{"Drizzle", regexp.MustCompile(`(^|/)meta/_journal\.json$|(^|/)\d+_[^/]*/snapshot\.json$`),
		"Give --tool plain --single-transaction to run the files in the order of their names. " + hintCommand},
	{"Sqitch", regexp.MustCompile(`(^|/)sqitch\.plan$`), hintCommand},
	{"Bun", regexp.MustCompile(`\.tx\.up\.sql$`), hintCommand},
}

// checkToolIsSupported refuses the directory of a tool whose rules are not implemented.
func (r *reader) checkToolIsSupported() error {
	for _, t := range unsupportedTools {
		if f := r.topmost(func(f *file) bool { return t.path.MatchString(f.relative) }); f != nil {
			return refuse(f.path, "the directory belongs to "+t.name+", whose rules --migration does not follow", t.hint)
		}
	}
	return nil
}
