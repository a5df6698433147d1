using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Index;
using Xunit;
using static Quorate.Fixtures.ApiCalls;

namespace Quorate.S3.Tests.Api;

public sealed class ApiOutcomeTests : IAsyncDisposable
{
    private readonly ApiServer _server = new();

    private KindConnection Client => _server.Client;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData(RequestOutcome.NoLeader, "ServiceUnavailable", 0)]
    [InlineData(RequestOutcome.Unknown, "InternalError", 0)]
    [InlineData(RequestOutcome.TooBusy, "SlowDown", 1)]
    [InlineData(RequestOutcome.OverQuota, "InsufficientStorage", 1)]
    public async Task A_failed_commit_is_not_repeated(RequestOutcome outcome, string code, int abandoned)
    {
        int offers = 0;
        _server.Node.BeforeProposal = _ => (_server.Node.Outcome, offers) = (outcome, offers + 1);
        await Client.ExpectAsync(code, "PUT /box/a", ApiServer.Text(100));
        Assert.Equal((1, abandoned), (offers, _server.Abandoned.Count));
    }

    // The collector is faster than the read of the first chunk, or of the second.
    [Theory]
    [InlineData(500, 0)]
    [InlineData(3000, 1)]
    public async Task A_download_whose_object_is_replaced_and_freed_returns_the_new_one(int length, int chunksLeft)
    {
        await Client.OkAsync("PUT /box/a", ApiServer.Text(length));
        FakeVolumes volumes = _server.Node.Storage!;
        string[] old = [.. volumes.Files.List(ChunkDirectory.Name).Order(StringComparer.Ordinal).Skip(chunksLeft)];
        string text = ApiServer.Text(length + 1, seed: 2);
        string tag = (await Client.OkAsync("PUT /box/new", text)).Headers["etag"];
        volumes.IsDiskFull = true;
        _server.Pass(TimeSpan.FromSeconds(1));
        _server.BeforeTransfer = () =>
        {
            _server.BeforeTransfer = null;
            _server.ApplyToBox(static box => new CopyObject(box, "a", "new", null));
            _server.ApplyToBox(static _ => new SkipGrace());
            foreach (string name in old) { volumes.Files.Delete($"{ChunkDirectory.Name}/{name}"); }
        };
        RawS3Response response = await Client.OkAsync("GET /box/a");
        Assert.Equal((text, tag), (response.Text, response.Headers["etag"]));
    }

    [Fact]
    public async Task A_retried_conditional_write_does_not_lose_against_its_own_first_attempt()
    {
        string[] headers = ["if-none-match: *", "amz-sdk-invocation-id: one"];
        string text = ApiServer.Text(100);
        _server.Node.LosesOutcomes = true;
        await Client.ExpectAsync("InternalError", "PUT /box/a", text, headers);
        _server.Node.LosesOutcomes = false;
        await Client.OkAsync("PUT /box/a", text, headers);
        await Client.ExpectAsync("PreconditionFailed", "PUT /box/a", text, headers[0], "amz-sdk-invocation-id: two");
        Assert.Empty(_server.Abandoned);
    }

    [Theory]
    [InlineData("/other", "200", "200", 0)]
    [InlineData("/a", "AccessDenied", "404", 1)]
    public async Task An_upload_obeys_a_policy_that_arrives_meanwhile(string denied, string put, string head, int drops)
    {
        byte[] policy = Encoding.UTF8.GetBytes(PolicyOf(Statement("Deny", "*", "PutObject", denied)));
        _server.BeforeTransfer = () => _server.ApplyToBox(box => new SetDocument(box, BucketDocument.Policy, policy));
        await Client.ExpectAsync(put, "PUT /box/a", ApiServer.Text(100));
        await Client.ExpectAsync(head, "HEAD /box/a");
        Assert.Equal((1, drops), (_server.Written.Count, _server.Abandoned.Count));
    }

    [Fact]
    public async Task A_long_download_keeps_a_deleted_object_until_it_ends()
    {
        string[] parts = [.. Enumerable.Range(1, 6).Select(static seed => ApiServer.Text(100, seed))];
        string upload = await Client.BeginUploadAsync("/box/a");
        await Client.OkAsync($"POST {upload}", await Client.PutPartsAsync(upload, parts));
        _server.BeforeTransfer = () =>
        {
            _server.ApplyToBox(static box => new DeleteObjects(box, [new("a")]));
            _server.Pass(ApiServer.Limits.Grace / 2);
        };
        Assert.Equal(string.Concat(parts), await Client.TextAsync("/box/a"));
        _server.Pass(ApiServer.Limits.Grace);
        using IReadView view = _server.Keyspace.ReadNow()!;
        Assert.Equal(parts.Length, BodyQueries.Trash(view).Count);
    }

    [Fact]
    public async Task An_unreadable_object_is_neither_missing_nor_short()
    {
        string upload = await Client.BeginUploadAsync("/box/a");
        string part = ApiServer.Text(100);
        await Client.OkAsync($"POST {upload}", await Client.PutPartsAsync(upload, part, part));
        int reads = 0;
        _server.BeforeTransfer = () =>
        {
            if (++reads != 2) { throw new BodyStoreException(RequestOutcome.NoLeader, "No replica answers."); }
        };
        await Client.ExpectAsync("ServiceUnavailable", "GET /box/a");
        await Assert.ThrowsAnyAsync<IOException>(() => Client.TextAsync("/box/a"));
    }

    [Fact]
    public async Task A_large_page_waits_for_memory_without_a_view()
    {
        for (int i = 0; i < 80; i++) { await Client.OkAsync($"PUT /box/{ApiServer.Text(1000, i)}"); }
        RequestMemory memory = _server.Keyspace.Memory;
        using var holder = new MemoryClient(memory, _server, "holder", static () => { });
        await holder.Replies.GrowAsync(2 * memory.Bytes, CancellationToken.None);
        memory.Add(memory.Bytes);
        Task<RawS3Response> page = Client.OkAsync("GET /box");
        await Eventually.TrueAsync(() => memory.Replies.HasQueue);
        Assert.Equal(0, _server.Node.OpenViews);
        memory.Add(-memory.Bytes);
        holder.Replies.Shrink(0);
        Assert.Equal(80, (await page).All("Key").Length);
    }
}
