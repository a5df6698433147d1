using Quorate.Core;
using Quorate.Fixtures;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Server.Tests.StateMachines;

/// <summary>The cluster remembers the deletion of a keyspace that servers create by themselves.</summary>
public sealed class DeletedKeyspacesTests
{
    [Theory]
    [InlineData("kafka", FeatureLevel.DeletedKeyspaces, true)]
    [InlineData("kafka", FeatureLevel.DeletedKeyspaces - 1, false)]
    [InlineData("orders", FeatureLevel.DeletedKeyspaces, false)]
    public void A_deletion_is_recorded_from_its_feature_level_on(string name, int level, bool isRecorded)
    {
        var kv = new KeyValueHarness { Level = level, Voters = [new(new(1), new(1))] };
        kv.Do(new KvCommand.KeyspaceCreate(name, QuotaBytes: 0));
        Assert.NotNull(KeyspaceBook.ReadAll(kv.Writer).Find(name));
        Assert.False(DeletedKeyspaces.Contains(kv.Writer, name));
        kv.Do(new KvCommand.KeyspaceDelete(name));
        Assert.Equal(isRecorded, DeletedKeyspaces.Contains(kv.Writer, name));
        Assert.Empty(KeyspaceBook.ReadAll(kv.Writer).CdcKeyspaces);
    }
}
