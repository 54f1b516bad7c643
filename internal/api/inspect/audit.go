package inspect

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access/audit"
)

const (
	usualLines = 100
	mostLines  = 500
)

// auditQuestion asks a member for lines of its audit log.
var auditQuestion = question[auditOf, auditLines]{
	name:   "audit",
	within: 5 * time.Second,
	answer: func(s *Server, ctx context.Context, q *auditOf) (*auditLines, error) {
		if s.cfg.Audit == nil {
			return &auditLines{None: true}, nil
		}
		select { // one after the other: each may read many bytes
		case s.auditing <- struct{}{}:
			defer func() { <-s.auditing }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		query := &audit.Query{User: q.User, Class: q.Class, Limit: min(max(q.Limit, 1), mostLines),
			From: q.From, To: q.To}
		if q.Keys != nil {
			r := q.Keys.keys()
			query.Keys = &r
		}
		lines, more, err := s.cfg.Audit.Read(ctx, query)
		return &auditLines{Lines: lines, More: more}, err
	},
}

type auditOf struct {
	Keys  *span     `json:"keys"` // nil for all
	User  string    `json:"user"`
	Class string    `json:"class"`
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
	Limit int       `json:"limit"`
}

type auditLines struct {
	None  bool     `json:"none"` // there is no audit log
	More  bool     `json:"more"`
	Lines []string `json:"lines"`
}

// Audit implements inspectpb.InspectServer.
func (s *Server) Audit(
	ctx context.Context, q *inspectpb.AuditRequest,
) (*inspectpb.AuditPage, error) {
	ask := &auditOf{User: q.User, Class: q.Class, Limit: atMost(q.Limit, usualLines, mostLines)}
	if !slices.Contains([]string{"", "read", "write", "admin"}, q.Class) {
		return nil, status.Error(codes.InvalidArgument, "cairn: the class is read, write or admin")
	}
	if len(q.Key) > 0 {
		keys := spanOf(rangeOf(q.Key, q.RangeEnd))
		ask.Keys = &keys
	}
	if q.From > 0 {
		ask.From = time.Unix(q.From, 0)
	}
	if q.To > 0 {
		ask.To = time.Unix(q.To, 0).Add(time.Duration(q.ToMicros) * time.Microsecond)
	}
	page := &inspectpb.AuditPage{}
	var answers []*auditLines
	for _, a := range auditQuestion.askAll(ctx, s, ask) {
		switch {
		case a.answer == nil:
			page.Missing = append(page.Missing, nameOf(a.member))
		case a.answer.None:
			page.Without = append(page.Without, nameOf(a.member))
		default:
			answers = append(answers, a.answer)
		}
	}
	page.Lines, page.More = mergeAudit(answers, ask.Limit)
	return page, nil
}

// mergeAudit returns the newest lines, without a gap. So it ends with the last line of an answer
// that was cut: the next page begins there, and that member has further lines.
func mergeAudit(answers []*auditLines, limit int) (lines []string, more bool) {
	var complete string // the time back to which all lines are known
	for _, a := range answers {
		lines, more = append(lines, a.Lines...), more || a.More
		if a.More && len(a.Lines) > 0 {
			complete = max(complete, timeOf(a.Lines[len(a.Lines)-1]))
		}
	}
	lines = slices.DeleteFunc(lines, func(line string) bool { return timeOf(line) < complete })
	slices.SortStableFunc(lines, func(a, b string) int { return cmp.Compare(timeOf(b), timeOf(a)) })
	return first(lines, limit), more || len(lines) > limit
}

// timeOf returns the first field of a line, its time. It has the same length in all lines.
func timeOf(line string) string {
	return line[:min(len(line), len(`{"ts":"2006-01-02T15:04:05.000000`))]
}
