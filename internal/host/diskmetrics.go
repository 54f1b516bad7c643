package host

import "github.com/prometheus/client_golang/prometheus"

var (
	diskAvailableDesc = prometheus.NewDesc("cairn_disk_available_bytes",
		"The free bytes of the file system of the data directory (data), or of the log (wal).",
		[]string{"disk"}, nil)
	diskSizeDesc = prometheus.NewDesc("cairn_disk_size_bytes",
		"The size of the file system of the data directory (data), or of the log (wal).",
		[]string{"disk"}, nil)
)

// diskCollector measures the disks at each scrape. A disk of unknown size has no series.
type diskCollector struct{ host *Host }

func (diskCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- diskAvailableDesc
	ch <- diskSizeDesc
}

func (c diskCollector) Collect(ch chan<- prometheus.Metric) {
	h := c.host
	for name, dir := range map[string]string{"data": h.cfg.DataDir, "wal": h.log.wal.Dir()} {
		if d := h.measureDisk(dir); d != nil && d.Total > 0 {
			ch <- prometheus.MustNewConstMetric(diskAvailableDesc, prometheus.GaugeValue,
				float64(d.Free), name)
			ch <- prometheus.MustNewConstMetric(diskSizeDesc, prometheus.GaugeValue,
				float64(d.Total), name)
		}
	}
}
