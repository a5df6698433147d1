using System.Collections.Concurrent;
using Quorate.Client.Calls;
using Xunit;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client.Tests;

/// <summary>A client with several endpoints stays on one cluster.</summary>
public sealed class ClusterGuardTests : IDisposable
{
    private readonly ConcurrentDictionary<string, ulong> _clusters = []; // Of the servers that run, by host.
    private readonly ScriptedTransport _servers = new();
    private readonly QuorateClient _client;

    public ClusterGuardTests()
    {
        _servers.OnCall = (asked, _) => Task.FromResult(Answer(asked));
        var options = new QuorateClientOptions
        {
            Endpoints = { new("http://a:1"), new("http://b:1") },
            Rules = RetryRules.Impatient,
            Time = new FakeTime(),
        };
        _client = new QuorateClient(options, _servers, checksCluster: true);
    }

    private IEnumerable<string> Written =>
        _servers.All.Where(static asked => asked.Request is Proto.PutRequest)
            .Select(static asked => asked.Endpoint.Host);

    [Fact]
    public async Task Endpoints_that_disagree_from_the_start_get_no_request()
    {
        (_clusters["a"], _clusters["b"]) = (1, 2);
        RefusedException refused = await Assert.ThrowsAsync<RefusedException>(PutAsync);
        Assert.Contains("http://a:1 (cluster 1); http://b:1 (cluster 2)", refused.Message, StringComparison.Ordinal);
        Assert.Empty(Written);
        _clusters["b"] = 1;
        await PutAsync();
    }

    [Fact]
    public async Task A_client_does_not_fail_over_to_another_cluster()
    {
        _clusters["a"] = 1;
        await PutAsync();
        _clusters.Clear();
        _clusters["b"] = 2;
        UnavailableException failure = await Assert.ThrowsAsync<UnavailableException>(PutAsync);
        Assert.Contains("belongs to cluster 2", failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("b", Written);

        // All endpoints agree again, as after a restore.
        _clusters["a"] = 2;
        await PutAsync();
    }

    [Fact]
    public async Task An_answer_of_a_server_that_was_replaced_is_not_taken()
    {
        (_clusters["a"], _clusters["b"]) = (1, 1);
        await PutAsync();
        _clusters["a"] = 2;
        await Assert.ThrowsAsync<OutcomeUnknownException>(PutAsync);
        await PutAsync();
        Assert.Equal(["a", "a", "b"], Written);
    }

    public void Dispose() => _client.Dispose();

    private Task PutAsync() => _client.Kv.PutAsync("k", "v", cancellationToken: TestContext.Current.CancellationToken);

    private object Answer(Asked asked)
    {
        if (!_clusters.TryGetValue(asked.Endpoint.Host, out ulong cluster))
        {
            return new RpcFailure(StatusCode.Unavailable, "down", wasSent: false, new IOException());
        }

        var header = new Proto.ResponseHeader { ClusterId = cluster };
        return asked.Request is Proto.StatusRequest
            ? new Proto.StatusResponse { Header = header }
            : new Proto.PutResponse { Header = header };
    }
}
