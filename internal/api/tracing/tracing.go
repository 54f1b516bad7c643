// Package tracing sends traces of gRPC calls to an OpenTelemetry collector.
package tracing

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"go.opentelemetry.io/contrib/instrumentation/google.golang.org/grpc/otelgrpc"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/metric/noop"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	"go.opentelemetry.io/otel/sdk/trace"
	"google.golang.org/grpc/stats"

	"github.com/cairn-kv/cairn/internal/base/logging"
)

// MostSamples is the SamplingRate at which every call is traced.
const MostSamples = 1_000_000

// closeWithin limits the wait for a collector that does not answer.
const closeWithin = 2 * time.Second

// Config says what to trace, and where to.
type Config struct {
	// Address is the host and port of a collector that accepts OTLP over gRPC without TLS.
	Address     string
	ServiceName string
	InstanceID  string // empty for none
	// SamplingRate is how many of a million calls are traced, apart from those whose client traces
	// them already.
	SamplingRate int
	Logger       *slog.Logger
}

// Tracer traces the calls of a gRPC server.
type Tracer struct {
	provider *trace.TracerProvider
}

// Open returns a Tracer. It does not wait for the collector.
func Open(ctx context.Context, c Config) (*Tracer, error) {
	spans, err := otlptracegrpc.New(ctx, otlptracegrpc.WithInsecure(),
		otlptracegrpc.WithEndpoint(c.Address))
	if err != nil {
		return nil, fmt.Errorf("cairn: tracing to %s: %w", c.Address, err)
	}
	names := []attribute.KeyValue{attribute.String("service.name", c.ServiceName)}
	if c.InstanceID != "" {
		names = append(names, attribute.String("service.instance.id", c.InstanceID))
	}
	sampler := trace.TraceIDRatioBased(float64(c.SamplingRate) / MostSamples)
	return &Tracer{trace.NewTracerProvider(
		trace.WithBatcher(&exporter{spans, logging.Repeated{Log: c.Logger}, c.Address}),
		trace.WithResource(resource.NewSchemaless(names...)),
		trace.WithSampler(trace.ParentBased(sampler)),
	)}, nil
}

// Handler traces the calls of a gRPC server. Without a Tracer it is nil.
func (t *Tracer) Handler() stats.Handler {
	if t == nil {
		return nil
	}
	return otelgrpc.NewServerHandler(
		otelgrpc.WithTracerProvider(t.provider),
		otelgrpc.WithMeterProvider(noop.NewMeterProvider()),
		otelgrpc.WithPropagators(propagation.NewCompositeTextMapPropagator(
			propagation.TraceContext{}, propagation.Baggage{})),
	)
}

// Close sends the traces that are left. It gives up after two seconds.
func (t *Tracer) Close() {
	if t == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeWithin)
	defer cancel()
	_ = t.provider.Shutdown(ctx) // the exporter has logged the reason
}

// exporter logs why traces are lost. The library would print that in a format of its own.
type exporter struct {
	trace.SpanExporter
	log     logging.Repeated
	address string
}

func (e *exporter) ExportSpans(ctx context.Context, spans []trace.ReadOnlySpan) error {
	if err := e.SpanExporter.ExportSpans(ctx, spans); err != nil {
		e.log.Warn("failed to send traces to the collector", "address", e.address,
			"spans", len(spans), "error", err.Error())
	}
	return nil
}
