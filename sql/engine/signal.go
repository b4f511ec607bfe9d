package engine

import (
	"context"
	"encoding/binary"
	"fmt"
	"strconv"

	"foreshadow/pgwire/encode"
	"foreshadow/sql/catalog"
	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// pg_cancel_backend() and pg_terminate_backend() would reach only the mirror's processes, but most shadow queries run
// in the agent. The mirror therefore evaluates only their process ID arguments, and the agent signals the matching
// sessions.

// prepareSignalling replaces st if it calls one of these functions, and otherwise returns st.
func (s *querySession) prepareSignalling(ctx context.Context, p *parsed, st *mirrorStatement) (session.Statement, error) {
	columns, sql := p.q.Signals()
	if len(columns) == 0 {
		return st, nil
	}
	ids, err := s.prepareMirror(ctx, session.Text{SQL: sql}, st.params)
	closeErr := st.Close()
	if err == nil {
		err = closeErr
	}
	if err != nil {
		return nil, withoutPosition(err)
	}

	start := func(ctx context.Context, p *outerPortal) (result.Rows, error) {
		formats, err := encode.Formats(p.formats, len(st.fields))
		if err != nil {
			return nil, err
		}
		rows, err := p.Portal.Rows(ctx)
		if err != nil {
			return nil, withoutPosition(err)
		}
		return &signalled{rows, s, st.fields, columns, formats}, nil
	}
	return &outerStatement{Statement: ids, fields: st.fields, sameFormats: true, start: start}, nil
}

// signalled replaces each process ID with the result of signaling it.
type signalled struct {
	result.Rows
	s       *querySession
	fields  []result.Field
	columns []rewrite.Signal
	formats []int16
}

func (r *signalled) Fields() []result.Field { return r.fields }

func (r *signalled) Next(ctx context.Context) (*result.Batch, error) {
	b, err := r.Rows.Next(ctx)
	if err != nil {
		return b, err
	}
	for i := range b.Len {
		for _, column := range r.columns {
			value := &b.Columns[column.Column].Bytes[i]
			if *value == nil {
				continue
			}
			format, pid := r.formats[column.Column], string(*value)
			if format == 1 {
				pid = strconv.Itoa(int(int32(binary.BigEndian.Uint32(*value))))
			}
			done, err := r.s.signal(ctx, pid, column.Ends)
			if err != nil {
				return nil, withoutPosition(err)
			}
			*value = []byte(booleans[done][format])
		}
	}
	return b, nil
}

// booleans holds the encodings of a boolean by format code.
var booleans = map[bool][2]string{false: {"f", "\x00"}, true: {"t", "\x01"}}

// signal cancels another session's statement or terminates the session, following the primary's privilege rules. The
// mirror handles process IDs that belong to no client.
func (s *querySession) signal(ctx context.Context, pid string, ends bool) (bool, error) {
	other := s.e.connected(pid)
	if other == nil {
		role, err := s.mirror.value(ctx, "SELECT current_user")
		if err != nil || s.source.Mirror.MaySignal(text(role), "", false) {
			return false, err // privileged roles must not reach the mirror's own processes
		}
		function := "pg_cancel_backend"
		if ends {
			function = "pg_terminate_backend"
		}
		done, err := s.mirror.value(ctx, "SELECT pg_catalog."+function+"($1)", pid)
		return isTrue(done), err
	}

	rows, err := s.mirror.Query(ctx, "SELECT current_user, pg_catalog.pg_has_role($1, 'USAGE')", other.login.Role)
	if err != nil {
		return false, err
	}
	role, inherits := text(rows[0][0]), isTrue(rows[0][1])
	may := s.source.Mirror.MaySignal(role, other.login.Role, inherits)
	if other.login.Role == catalog.Approver { // a role that does not exist on the primary
		may = other.login.Name == s.login.Name
	}

	switch {
	case !may && ends:
		return false, sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied to terminate process").WithDetail(
			"Only roles with privileges of the role whose process is being terminated may terminate it.")
	case !may:
		return false, sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied to cancel query").WithDetail(
			"Only roles with privileges of the role whose query is being canceled may cancel it.")
	}
	other.client.Signal(ends)
	return true, nil
}

// connected finds a session by the process ID sent at startup, or by that of its mirror backend, which pg_backend_pid()
// and pg_stat_activity show.
func (e *Engine) connected(pid string) *querySession {
	for key := range e.clients.Range {
		if s := key.(*querySession); pid != "0" && (fmt.Sprint(s.client.PID) == pid || fmt.Sprint(s.mirror.PID()) == pid) {
			return s
		}
	}
	return nil
}
