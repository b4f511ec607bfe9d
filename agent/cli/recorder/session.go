package recorder

import (
	"strings"

	"foreshadow/sql/lexer"
)

// A session follows one connection, and records each statement when the server has completed it.
type session struct {
	recorded   *recording
	requests   requestQueue
	loops      loopDetector
	migrations migrationDetector

	prepared map[string]*source // by name
	portals  map[string]*source // until their first execution

	inSimpleQuery bool
	script        []*source // the statements of the simple query that have not completed yet
	rows          int       // returned by the current statement

	loggedIn         bool
	backslashEscapes bool // standard_conforming_strings is off
}

// A source is a statement as the client sent it.
type source struct {
	text      string
	oids      []uint32 // the declared types of its parameters
	isTooLong bool
	entry     *entry // set by its first execution, if it is recorded
}

func newSession(recorded *recording, startup string) *session {
	return &session{recorded: recorded, loops: loopDetector{recorded: recorded},
		migrations: migrationDetector{recorded: recorded, pool: startup, undecided: entrySet{}},
		prepared:   map[string]*source{}, portals: map[string]*source{}}
}

func (s *session) handleResponse(kind byte, body []byte) {
	switch kind {
	case parseComplete:
		s.completeParse()
	case bindComplete:
		s.completeBind()
	case closeComplete:
		s.completeClose()
	case dataRow:
		s.rows++
	case commandComplete, portalSuspended, emptyQueryResponse:
		if completed := s.nextStatement(); completed != nil {
			s.execute(completed)
		}
		s.rows = 0
	case parameterStatus:
		if value, ok := strings.CutPrefix(string(body), "standard_conforming_strings\x00"); ok {
			s.backslashEscapes = value == "off\x00"
		}
	case readyForQuery:
		s.becomeReady(string(body) == "I")
	}
}

func (s *session) completeParse() {
	body, ok := s.requests.take(parseMessage)
	if !ok {
		return
	}

	name, rest, _ := strings.Cut(body, "\x00")
	if len(body) >= maxStatementBytes {
		s.prepared[strings.Clone(name)] = &source{isTooLong: true}
		return
	}
	text, types, _ := strings.Cut(rest, "\x00")
	s.prepared[name] = &source{text: s.conforming(text), oids: parameterOIDs(types)}
}

func (s *session) completeBind() {
	if body, ok := s.requests.take(bindMessage); ok {
		portal, rest, _ := strings.Cut(body, "\x00")
		name, _, _ := strings.Cut(rest, "\x00")
		s.portals[portal] = s.prepared[name]
	}
}

func (s *session) completeClose() {
	body, _ := s.requests.take(closeMessage)
	if name, isStatement := strings.CutPrefix(body, "S"); isStatement {
		delete(s.prepared, strings.TrimSuffix(name, "\x00"))
	}
}

// nextStatement returns the statement that the server has just completed, or nil.
func (s *session) nextStatement() *source {
	if !s.inSimpleQuery {
		if body, ok := s.requests.take(executeMessage); ok {
			portal, _, _ := strings.Cut(body, "\x00")
			defer delete(s.portals, portal) // a further Execute only fetches more rows
			return s.portals[portal]
		}
		if body, ok := s.requests.take(queryMessage); ok {
			s.inSimpleQuery = true
			s.script = s.split(body)
		}
	}

	if len(s.script) == 0 {
		return nil
	}
	next := s.script[0]
	s.script = s.script[1:]
	return next
}

// split returns the statements of a Query message.
func (s *session) split(body string) (script []*source) {
	text, isComplete := strings.CutSuffix(body, "\x00")
	if !isComplete {
		return []*source{{isTooLong: true}}
	}

	for _, statement := range lexer.Statements(s.conforming(text)) {
		if statement != "" && statement != ";" { // the server sends no response for these
			script = append(script, &source{text: statement})
		}
	}
	return script
}

func (s *session) conforming(text string) string {
	if s.backslashEscapes {
		return lexer.Conforming(text)
	}
	return text
}

func (s *session) becomeReady(isOutsideTransaction bool) {
	if s.loggedIn && !s.inSimpleQuery { // the first ReadyForQuery answers no request
		s.requests.skipToSync()
	}
	if isOutsideTransaction {
		clear(s.portals)
		s.migrations.endTransaction()
	}

	s.loggedIn = true
	s.inSimpleQuery = false
	s.script = nil
	s.rows = 0
}

// execute records a completed statement.
func (s *session) execute(completed *source) {
	if completed.isTooLong {
		s.recorded.tooLong++
		return
	}

	if completed.entry == nil {
		tokens := scan(completed.text)
		if s.followPreparedStatement(completed.text, tokens) {
			return
		}
		completed.entry = s.recorded.add(completed.text, tokens, completed.oids)
		if completed.entry == nil {
			s.migrations.observeOther(tokens)
			return
		}
	}
	s.migrations.observe(completed.entry)
	s.loops.observe(completed.entry, s.rows)
}

// followPreparedStatement handles PREPARE, EXECUTE and DEALLOCATE, and reports whether the statement is one of them.
func (s *session) followPreparedStatement(text string, tokens tokenList) bool {
	name := tokens.at(1).Value
	switch {
	case tokens.at(0).Is("prepare") && !tokens.at(1).Is("transaction"):
		query, oids := preparedQuery(tokens)
		s.prepared[name] = &source{text: text[query.at(0).From:], oids: oids}
	case tokens.at(0).Is("execute"):
		if prepared := s.prepared[name]; prepared != nil {
			delete(s.prepared, name) // ends the recursion if a Parse message has prepared this EXECUTE
			s.execute(prepared)
			s.prepared[name] = prepared
		}
	case tokens.at(0).Is("deallocate") && tokens.at(len(tokens)-1).Is("all"), tokens.at(0).Is("discard") && name == "all":
		clear(s.prepared)
	case tokens.at(0).Is("deallocate"):
		delete(s.prepared, tokens.at(len(tokens)-1).Value)
	default:
		return false
	}
	return true
}
