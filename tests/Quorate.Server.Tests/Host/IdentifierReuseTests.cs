using Quorate.Backup;
using Quorate.Cli;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Server.Tests.Host;

/// <summary>A cluster that cannot begin an epoch does not reuse identifiers unannounced.</summary>
public sealed class IdentifierReuseTests
{
    [Theory]
    [InlineData(FeatureLevel.HistoryEpochs - 1, true)]
    [InlineData(FeatureLevel.HistoryEpochs, false)]
    public void A_restore_is_refused_and_a_recovery_warns(int level, bool reuses)
    {
        var status = new PlacementStatusResponse { FeatureLevel = level };
        using var plan = new StringWriter { NewLine = "\n" };
        IdentifierReuse.WarnOfRecovery(status, plan);
        Assert.Equal(reuses, plan.ToString().StartsWith("Warning:", StringComparison.Ordinal));
        Assert.Equal(reuses, Record.Exception(() => IdentifierReuse.RefuseRestore("a", status)) is CliException);
    }
}
