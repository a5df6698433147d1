using Quorate.Cli.Tests.Kinds;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Kafka;

/// <summary>Change topics without the lock, where keyspaces have their own users.</summary>
[Trait("Category", "Long")]
public sealed class ChangeRightsTests
{
    [Fact]
    public async Task A_source_that_enables_authentication_serves_only_the_users_of_a_cluster_that_it_trusts()
    {
        const string OfSource = " --keyspace source --user root:source";
        KindSample kafka = RightsCluster.Sample("kafka");
        await using var cluster = new KindCluster([kafka], "a");
        await cluster.CreateAsync();
        await cluster.RunAsync(
            "keyspace create source", "keyspace update source --changes on", "kv put k secret --keyspace source",
            "role add root", "role grant-keyspace root read *");
        await ProtectAsync("default");
        await ProtectAsync("kafka");
        await cluster.RunAsync("auth trust --keyspace kafka --user root:kafka");

        // Both users are named root.
        using KindConnection own = cluster.Connect(kafka, "a"), ofCluster = cluster.Connect(kafka, "a");
        Assert.True(await kafka.LoginAsync(own, new("root", "kafka")));
        Assert.True(await kafka.LoginAsync(ofCluster, new("root", "default")));
        Assert.Equal((true, true), (await ReadsAsync(own), await ReadsAsync(ofCluster)));
        await ProtectAsync("source");
        Assert.Equal((false, false), (await ReadsAsync(own), await ReadsAsync(ofCluster)));
        await cluster.RunAsync("auth trust" + OfSource);
        Assert.Equal((false, true), (await ReadsAsync(own), await ReadsAsync(ofCluster)));
        await cluster.RunAsync("auth distrust" + OfSource);
        Assert.False(await ReadsAsync(ofCluster));

        Task ProtectAsync(string name) => cluster.RunAsync(
            $"user add root:{name} --keyspace {name}", $"user grant-role root root --keyspace {name}",
            $"auth enable --keyspace {name}");

        static async Task<bool> ReadsAsync(KindConnection client) =>
            (await KafkaSample.FetchTextAsync(client, "changes.source", offset: 0))
                .Contains("secret", StringComparison.Ordinal);
    }
}
