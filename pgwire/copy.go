package pgwire

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// copyOut serves COPY TO STDOUT. Each row is an encoded payload. A first field of type bytea indicates binary format.
func (p *portal) copyOut(ctx context.Context, out *writer) error {
	head := &pgproto3.CopyOutResponse{ColumnFormatCodes: make([]uint16, len(p.fields))}
	if len(p.fields) > 0 && p.fields[0].TypeOID == types.Bytea {
		head.OverallFormat, head.ColumnFormatCodes = 1, slices.Repeat([]uint16{1}, len(p.fields))
	}
	if out.charset != nil && head.OverallFormat == 1 {
		return errBinaryText
	}
	out.send(head)
	for b, err := range result.Batches(ctx, p.rows) {
		if err == nil {
			err = out.copyData(b)
		}
		if err != nil {
			return err
		}
	}
	out.send(&pgproto3.CopyDone{})
	return nil
}

func (w *writer) copyData(b *result.Batch) error {
	if len(b.Columns) != 1 || b.Columns[0].Kind != result.Encoded && b.Columns[0].Kind != result.Text {
		return sqlerr.New(sqlerr.Internal, "a COPY has rows that are not payloads")
	}
	for _, payload := range b.Columns[0].Bytes[:b.Len] {
		payload, err := w.charset.Encode(payload)
		if err != nil {
			return err
		}
		w.buf = append(w.buf, 'd')
		w.buf = binary.BigEndian.AppendUint32(w.buf, uint32(len(payload)+4))
		w.buf = append(w.buf, payload...)
		if err := w.writeIfFull(); err != nil {
			return err
		}
	}
	return nil
}
