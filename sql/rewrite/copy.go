package rewrite

import (
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// CopyOut is a COPY ... TO of a relation, or of the query that Inner returns.
type CopyOut struct {
	Relation        *RelationName // nil for a query
	Columns         []string      // the column list; empty means all
	Server          bool          // to a file or a program
	Binary          bool
	CSV, Header     bool
	Delimiter, Null string
	Quote, Escape   string
	ForceAll        bool
	Force           []string // the columns of FORCE_QUOTE
}

// Copy parses a COPY TO; ok is false for any other statement.
func (q *Query) Copy() (c CopyOut, ok bool, err error) {
	n := q.stmt.GetCopyStmt()
	if n == nil || n.IsFrom {
		return c, false, nil
	}
	c.Server = n.IsProgram || n.Filename != ""
	if r := n.Relation; r != nil {
		name := nameOf(r)
		c.Relation, c.Columns = &name, pgquery.Strings(n.Attlist)
	}
	values := map[string]string{}
	for _, o := range n.Options {
		e := o.GetDefElem()
		if e.Defname != "force_quote" {
			values[e.Defname] = optionText(e.Arg)
			continue
		}
		c.ForceAll, c.Force = e.Arg.GetAStar() != nil, pgquery.Strings(e.Arg.GetList().GetItems())
	}
	return c, true, c.options(values)
}

var copyOptions = set("format delimiter null header quote escape encoding")

// options applies PostgreSQL's defaults and rejects invalid or unsupported options.
func (c *CopyOut) options(values map[string]string) error {
	option := func(name, otherwise string) string {
		if v, said := values[name]; said {
			return v
		}
		return otherwise
	}

	format := option("format", "text")
	c.CSV, c.Binary = format == "csv", format == "binary"
	delimiter, null := "\t", `\N`
	if c.CSV {
		delimiter, null = ",", ""
	}

	c.Delimiter, c.Null, c.Quote = option("delimiter", delimiter), option("null", null), option("quote", `"`)
	c.Escape = option("escape", c.Quote)
	header := option("header", "false")
	c.Header = header != "false" && header != "off" && header != "0"
	for name := range values {
		switch {
		case !copyOptions[name]:
			return sqlerr.New(sqlerr.FeatureNotSupported, "option \"%s\" of COPY is not supported", name)
		case c.Binary && name != "format" && name != "encoding":
			return sqlerr.New(sqlerr.SyntaxError, "cannot specify %s in BINARY mode", strings.ToUpper(name))
		}
	}

	if !c.CSV && !c.Binary && format != "text" {
		return sqlerr.New(sqlerr.InvalidParameterValue, "COPY format \"%s\" not recognized", format)
	}
	if e := strings.ToLower(strings.ReplaceAll(option("encoding", "utf8"), "-", "")); e != "utf8" {
		return sqlerr.New(sqlerr.FeatureNotSupported, "COPY in another encoding than UTF8 is not supported")
	}

	for _, one := range []string{c.Delimiter, c.Quote, c.Escape} {
		if len(one) != 1 || one == "\n" || one == "\r" || one == `\` && !c.CSV {
			return sqlerr.New(sqlerr.InvalidParameterValue,
				"COPY delimiter, quote and escape must be a single one-byte character")
		}
	}
	if c.CSV && c.Delimiter == c.Quote || strings.ContainsAny(c.Null, "\r\n"+c.Delimiter) ||
		!c.CSV && strings.Contains("\\.abcdefghijklmnopqrstuvwxyz0123456789", c.Delimiter) {
		return sqlerr.New(sqlerr.InvalidParameterValue, "COPY delimiter cannot be \"%s\" here", c.Delimiter)
	}
	return nil
}

// optionText returns an option's value as text. An option without a value is true.
func optionText(n *pg.Node) string {
	switch {
	case n.GetString_() != nil:
		return n.GetString_().Sval
	case n.GetInteger() != nil:
		if n.GetInteger().Ival == 0 {
			return "0"
		}
		return "1"
	case n.GetBoolean() != nil && !n.GetBoolean().Boolval:
		return "false"
	}
	return "true"
}

// SelectOf prints a SELECT of the relation's columns that excludes its child tables.
func (c *CopyOut) SelectOf(columns []string) string {
	return "SELECT " + quote.List(columns, quote.Ident) + " FROM ONLY " + c.Relation.Key()
}
