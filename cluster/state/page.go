package state

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
)

// Encode serializes a page as JSON lines: the header, the requests, then the audit entries.
func (p *Page) Encode() ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	err := enc.Encode(p.PageHead)
	for i := 0; i < len(p.Requests) && err == nil; i++ {
		err = enc.Encode(p.Requests[i])
	}
	for i := 0; i < len(p.Entries) && err == nil; i++ {
		err = enc.Encode(&p.Entries[i])
	}
	if err != nil {
		return nil, fmt.Errorf("encode page %d of the archive: %w", p.To.Pages, err)
	}
	return b.Bytes(), nil
}

// ReadPageHead reads only the header of an encoded page.
func ReadPageHead(r io.Reader) (h PageHead, err error) {
	if err = json.NewDecoder(r).Decode(&h); err != nil {
		return h, fmt.Errorf("read the head of a page of the archive: %w", err)
	}
	return h, nil
}

// DecodePage parses an encoded page without verifying its hashes.
func DecodePage(b []byte) (*Page, error) {
	p := &Page{}
	dec := json.NewDecoder(bytes.NewReader(b))
	err := dec.Decode(&p.PageHead)
	for n := p.From.Requests; n < p.To.Requests && err == nil; n++ {
		r := &Request{}
		err = dec.Decode(r)
		p.Requests = append(p.Requests, r)
	}
	for n := p.From.Entries; n < p.To.Entries && err == nil; n++ {
		var e AuditEntry
		err = dec.Decode(&e)
		p.Entries = append(p.Entries, e)
	}
	if err != nil {
		return nil, fmt.Errorf("read page %d of the archive: %w", p.To.Pages, err)
	}
	return p, nil
}
