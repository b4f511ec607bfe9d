package masking

import (
	"bytes"
	"regexp"
	"strings"
)

var (
	coordinate = regexp.MustCompile(`[^(),<>\[\] ]+`)
	// xmlMarkup matches a comment, a CDATA section, a processing instruction or a tag. The groups are the contents of the
	// first three.
	xmlMarkup = regexp.MustCompile(`(?s)<!--(.*?)-->|<!\[CDATA\[(.*?)\]\]>|<\?xml\s.*?\?>|<\?[^\s?]+(.*?)\?>|` +
		`<(?:[^<>"'\[]|"[^"]*"|'[^']*')*[>\[]`)
	xmlValue  = regexp.MustCompile(`(\sxml(?:ns(?::[^\s=]+)?|:space)\s*=\s*)?("[^"]*"|'[^']*')`)
	xmlEntity = regexp.MustCompile(`&#?[\w.-]+;`)
)

// xml masks character data, attribute values and comments. Names and namespaces are preserved.
func (p *permuter) xml(dst, v []byte) []byte {
	end := 0
	for _, at := range xmlMarkup.FindAllSubmatchIndex(v, -1) {
		dst, end = p.xmlText(dst, v[end:at[0]]), at[1]
		from, to := max(at[2], at[4], at[6]), max(at[3], at[5], at[7])
		switch markup := v[at[0]:end]; {
		case from >= 0:
			dst = append(p.text(append(dst, v[at[0]:from]...), v[from:to]), v[to:end]...)
		case markup[1] == '?': // the XML declaration
			dst = append(dst, markup...)
		default:
			dst = append(dst, xmlValue.ReplaceAllFunc(markup, func(value []byte) []byte {
				if quote := value[0]; quote == '"' || quote == '\'' {
					return append(p.xmlText([]byte{quote}, value[1:len(value)-1]), quote)
				}
				return value
			})...)
		}
	}
	return p.xmlText(dst, v[end:])
}

// xmlText masks the text between entity references. A character reference is data, and becomes an x.
func (p *permuter) xmlText(dst, v []byte) []byte {
	end := 0
	for _, at := range xmlEntity.FindAllIndex(v, -1) {
		entity := v[at[0]:at[1]]
		if entity[1] == '#' {
			entity = []byte("x")
		}
		dst, end = append(p.text(dst, v[end:at[0]]), entity...), at[1]
	}
	return p.text(dst, v[end:])
}

// record masks each field of a composite value by its type. Fields that are not in the plan are masked as text.
func (c *Column) record(p *permuter, dst, v []byte) []byte {
	if len(v) < 2 || v[0] != '(' || v[len(v)-1] != ')' {
		return p.text(dst, v)
	}
	dst = append(dst, '(')
	for i, n := 1, 0; i < len(v); n++ {
		value, end := cutField(v, i)
		switch {
		case end == i: // NULL
		case n >= len(c.Fields):
			dst = appendField(dst, p.text(nil, value))
		case c.Fields[n].method == Keep:
			dst = append(dst, v[i:end]...)
		default:
			dst = appendField(dst, c.Fields[n].mask(p, nil, value))
		}
		dst, i = append(dst, v[end]), end+1
	}
	return dst
}

// cutField reads the field that begins at i, without its quotes, and returns the index of the delimiter after it.
func cutField(v []byte, i int) (value []byte, end int) {
	for quoted := false; i < len(v)-1 && (quoted || v[i] != ','); i++ {
		switch {
		case i+2 < len(v) && (v[i] == '\\' || quoted && v[i] == '"' && v[i+1] == '"'):
			i++
		case v[i] == '"':
			quoted = !quoted
			continue
		}
		value = append(value, v[i])
	}
	return value, i
}

func appendField(dst, v []byte) []byte {
	if len(v) > 0 && !bytes.ContainsAny(v, "()\",\\ \t\n\r\v\f") {
		return append(dst, v...)
	}
	return append(dst, `"`+fieldEscapes.Replace(string(v))+`"`...)
}

var (
	fieldEscapes   = strings.NewReplacer(`\`, `\\`, `"`, `""`)
	elementEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)
)
