using System.Text.Json.Nodes;
using Quorate.Doors.Traces;
using Quorate.Node.Health;
using Quorate.Node.Peers;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>What a server shows: itself, and the other members as they tell it over the peer port.</summary>
public sealed class NodeSource : IDashboardSource, IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly Func<IReadOnlyList<ReportedNode>> _members;
    private readonly ReportCollector _collector;

    /// <summary>Creates it.</summary>
    /// <param name="report">What this node tells of itself.</param>
    /// <param name="members">All members, this one too; any thread.</param>
    /// <param name="streams">As for links between members.</param>
    /// <param name="supervisor">Runs the task that asks them.</param>
    public NodeSource(
        NodeReport report, Func<IReadOnlyList<ReportedNode>> members, PeerStreamFactory streams, Supervisor supervisor)
    {
        Report = report;
        _members = members;
        ReportAsk others = ReportCollector.OverPeerPort(Timeout, streams);
        ReportAsk ask = (node, question) => node.IsSelf ? report.Answer(question.Span) : others(node, question);
        _collector = new ReportCollector(members, ask, Interval) { Supervisor = supervisor, Time = report.Time };
        Survey = new ExposureSurvey(members, ask);
    }

    /// <summary>What this node tells of itself.</summary>
    public NodeReport Report { get; }

    /// <summary>Asks the same members for their ports.</summary>
    internal ExposureSurvey Survey { get; }

    private string Self => _members().First(static member => member.IsSelf).Name;

    /// <inheritdoc/>
    public JsonObject State() => _collector.Scene(Self);

    /// <inheritdoc/>
    public JsonObject StateOf(Func<string, bool> sees) => _collector.Scene(Self, sees);

    /// <inheritdoc/>
    public IDisposable Watch() => _collector.Watch();

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _collector.DisposeAsync();
}
