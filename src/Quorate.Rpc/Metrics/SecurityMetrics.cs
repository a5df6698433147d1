using Quorate.Doors.Metrics;
using Quorate.Node.Tls;

namespace Quorate.Rpc.Metrics;

/// <summary>The series about certificates and the audit log.</summary>
internal static class SecurityMetrics
{
    private const string Expiry = "quorate_certificate_expiry_timestamp_seconds";
    private const string Start = "quorate_certificate_start_timestamp_seconds";

    /// <summary>Adds them to the metrics page.</summary>
    public static void Write(MetricsText page, RpcServiceOptions options)
    {
        page.One(
            "quorate_audit_events_dropped_total", "counter", "Events that are missing from the audit log.",
            options.Audit.Dropped);
        page.One(
            "quorate_audit_log_failing", "gauge", "1 while the audit log cannot be written.",
            options.Audit.IsFailing ? 1 : 0);
        CertificateValidity[] all = [.. options.Certificates.SelectMany(static side => side.Validities())];
        if (all.Length == 0) { return; }
        Write(page, Expiry, "When a certificate that is in use expires.", all, static one => one.NotAfter);
        Write(page, Start, "When a certificate that is in use became valid.", all, static one => one.NotBefore);
    }

    private static void Write(
        MetricsText page, string name, string help, CertificateValidity[] all,
        Func<CertificateValidity, DateTimeOffset> time)
    {
        page.Begin(name, "gauge", help);
        foreach (CertificateValidity one in all)
        {
            page.Sample(name, time(one).ToUnixTimeSeconds(), ("side", one.Side), ("certificate", one.Role));
        }
    }
}
