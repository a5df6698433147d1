using Quorate.Admin.Dashboard.Reports;
using Quorate.Doors.Traces;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>The traces of a server. Without the setting there is nothing of them, and requests pay for no more than a look at a null.</summary>
internal static class ServerTraces
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(1);

    /// <summary>What sends traces to a collector; null: nothing does.</summary>
    public static OtlpExporter? Exporter(ServerSettings settings, INodeLog log)
    {
        if (settings.Traces is not { IsOn: true, Target: { } target } traces) { return null; }
        log.Write(LogSeverity.Info, "traces", new LogField("to", target.Url.ToString()));
        return new OtlpExporter(target, new OtlpResource(traces.Service, traces.Instance, BuildInfo.Version), log);
    }

    /// <summary>Begins to make them; null if they are not wanted.</summary>
    public static RequestTraces? Start(ServerSettings settings, NodeRuntime node, NodeReport report, PeerStreamFactory streams, OtlpExporter? exporter)
    {
        if (!settings.Traces.IsOn) { return null; }
        node.TimesAllRequests = true;
        ReportAsk others = ReportCollector.OverPeerPort(AskTimeout, streams);
        var traces = new RequestTraces(
            node, () => ReportedMembers.Of(node), (member, question) => member.IsSelf ? report.Answer(question.Span) : others(member, question), settings.Traces.SamplesPerMillion,
            exporter is null ? null : exporter.SendAsync);
        traces.Start();
        return traces;
    }
}
