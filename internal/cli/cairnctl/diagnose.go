package cairnctl

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/doctor"
)

// diagnoseWithin bounds the delay that a diagnosis adds to a failed command.
const diagnoseWithin = time.Second

// diagnose says what the doctor would say about the endpoints of a failed command.
func (a *app) diagnose(cfg client.Config) {
	// A wrong password would count a second time for the limit of failed logins.
	hasUser := cfg.Username != "" || cfg.Token != ""
	cfg.Username, cfg.Password, cfg.Token = "", "", ""
	ctx, cancel := context.WithTimeout(a.Context, diagnoseWithin)
	defer cancel()
	visits := a.visitAll(ctx, &cfg, cfg.Endpoints)
	var found []doctor.Finding
	for _, v := range visits {
		// The end of this short wait does not show that a member is down.
		if v.Report != nil || errors.Is(v.Err, context.Canceled) ||
			errors.Is(v.Err, context.DeadlineExceeded) {
			continue
		}
		f, _ := doctor.Diagnose(visits, v, time.Now())
		if !hasUser || f.Code != "needs-user" && f.Code != "certificate-user" {
			f.Where = v.Endpoint
			found = append(found, f)
		}
	}
	for _, f := range doctor.Merge(found) {
		_, _ = fmt.Fprintf(a.Stderr, "%s: %s\n  %s\n", f.Where, f.What, f.Advice)
	}
}
