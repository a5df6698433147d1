using System.Text.Json.Nodes;
using Quorate.Admin.Dashboard.Reports;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

public sealed class TransactionRatesTests
{
    // Member n3 runs an older release, n4 is down, and n5 reports something else.
    [Fact]
    public void The_scene_adds_up_the_members_that_report_and_names_the_others()
    {
        (var meter, var rates) = (new TransactionMeter(), new TransactionRates());
        Note(TransactionStatus.Done, 10);
        rates.Report(meter, now: 1000);
        Note(TransactionStatus.Done, 6);
        Note(TransactionStatus.ConditionFailed, 2);
        JsonObject report = rates.Report(meter, now: 3000);
        SeenNode[] nodes = Told.Cluster(5, all =>
        {
            foreach (int i in (int[])[0, 1, 3]) { all[i]["transactions"] = report.DeepClone(); }
            all[4]["transactions"] = new JsonObject { ["rates"] = "many", ["times"] = new JsonArray("x") };
        });

        JsonObject sum = ClusterView.Scene("n1", nodes.Without(4)).Object("transactions");
        Assert.Equal((6, 2), (sum["rates"].Number("committed"), sum["rates"].Number("condition_failed")));
        Assert.Equal((32, 0), (sum["totals"].Number("committed"), sum["totals"].Number("conflict")));
        Assert.Equal(0, ClusterView.Scene("n1", nodes[..2])["transactions"]!["totals"]!["read"].AsNumber());
        nodes[0].Report!["transactions"] = rates.Report(meter, now: 4000, FeatureLevel.ConsoleDetails - 1);
        Assert.Null(ClusterView.Scene("n1", nodes[..2])["transactions"]!["totals"]!["read"]);
        Assert.InRange(sum.Number("p99"), 10, 25);
        Assert.Equal(["n3", "n4"], sum.Texts("without"));
        Assert.False(ClusterView.Scene("n1", Told.Cluster(3)).ContainsKey("transactions"));

        void Note(TransactionStatus status, int count)
        {
            for (int i = 0; i < count; i++) { meter.NoteOutcome(new(status, []), TimeSpan.FromMilliseconds(20)); }
        }
    }
}
