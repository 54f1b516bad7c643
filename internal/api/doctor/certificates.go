package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/survey"
)

// certificates finds the first certificate of each member that ends soon.
func (j *judge) certificates() {
	for _, v := range j.visits {
		if v.Report != nil {
			j.certificateOf(v)
		}
	}
}

func (j *judge) certificateOf(v survey.Visit) {
	r := v.Report
	// An etcd and a proxy in front of the member name no files.
	all := slices.Concat(r.Certificates,
		[]survey.Certificate{{Ends: r.CertEnds}, {Ends: v.CertEnds}})
	all = slices.DeleteFunc(all, func(c survey.Certificate) bool {
		return c.Ends.IsZero() || c.Ends.Sub(j.now) >= certLimit
	})
	if len(all) == 0 {
		return
	}
	first := slices.MinFunc(all, func(a, b survey.Certificate) int {
		return a.Ends.Compare(b.Ends)
	})
	var flags []string
	for _, c := range all {
		if c.Flag != "" && c.CA == first.CA && c.Ends.Sub(first.Ends) < time.Hour {
			flags = append(flags, c.Flag)
		}
	}
	first.Flag = strings.Join(flags, ", ")
	f := j.ending(first)
	f.Member = r.Member
	j.expired[r.Member] = f.Severe
	j.add(f)
}

func (j *judge) ending(c survey.Certificate) Finding {
	left, date := c.Ends.Sub(j.now), c.Ends.Format(time.DateOnly)
	f := Finding{
		Code:   "certificate-ends",
		Severe: left < 0,
		What:   "its certificate",
		Advice: "renew it (`cairn cluster renew DIR`, or with your own CA), and replace the " +
			"files; the member reads them without a restart",
		Values: values{"date": date, "days": fmt.Sprint(int(left.Hours() / 24)), "flags": c.Flag},
	}
	if c.CA {
		f.What, f.Values["ca"] = "the certificate of its CA", "true"
		f.Advice = "replace the CA, for members and for clients: see \"Renew certificates\" in " +
			"docs/guide/tls.md"
	}
	if f.Severe {
		f.What, f.Values["expired"] = f.What+" has expired on "+date, "true"
	} else {
		f.What += " ends on " + date
	}
	if c.Flag != "" {
		f.What += " (" + c.Flag + ")"
	}
	return f
}

// PeerRenewal is the key in Report.RefusedFiles for changed peer TLS files that are in use, and
// with which new connections between members fail.
const PeerRenewal = "peer-renewal"

// renewals finds members that work only because their connections are older than their files.
func (j *judge) renewals() {
	for _, r := range j.reports {
		reason := r.RefusedFiles[PeerRenewal]
		if reason == "" || j.expired[r.Member] {
			continue
		}
		j.add(Finding{
			Code:   "peer-renewal",
			Severe: true,
			Member: r.Member,
			What:   "new connections between members fail with its changed TLS files: " + reason,
			Advice: "replace the files, and restart no member before that. A peer certificate " +
				"needs the usages serverAuth and clientAuth, the address of its member, and a CA " +
				"in the --peer-trusted-ca-file of all members",
			Values: values{"error": reason},
		})
	}
}
