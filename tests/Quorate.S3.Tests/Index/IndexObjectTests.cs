using Quorate.Core;
using Quorate.Fixtures;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.S3.Tests.Index;

public class IndexObjectTests
{
    private readonly IndexHarness _index = new();

    [Theory]
    [InlineData("k", null, "*", IndexStatus.PreconditionFailed)]
    [InlineData("k", "other", null, IndexStatus.PreconditionFailed)]
    [InlineData("k", "\"other\", \"9dd4e461268c8034f5c8564e155c67a6\"", null, IndexStatus.Ok)]
    [InlineData("k", "*", "other", IndexStatus.Ok)]
    [InlineData("new", null, "*", IndexStatus.Ok)]
    [InlineData("new", "*", null, IndexStatus.NoSuchKey)]
    public void A_body_that_fails_its_condition_is_trash(string key, string? match, string? none, IndexStatus status)
    {
        _index.Put("k");
        NewBody body = _index.Chunked();
        Assert.Equal(status, _index.Do(new PutObject(_index.Ref, key, body, default, new(match, none))).Status);
        Assert.Equal(status == IndexStatus.Ok, _index.Find(key)?.ETag == body.ETag);
        Assert.Equal(status != IndexStatus.Ok, _index.Trash.Contains(body.Stored!.Id));
    }

    [Fact]
    public void A_retry_does_not_lose_against_its_own_first_attempt()
    {
        _index.Ok(new SetVersioning(_index.Ref, true));
        var ann = new IndexCaller(null, 0, IndexCaller.InvocationOf("ann", "1"));
        var put = new PutObject(_index.Ref, "k", IndexHarness.Inline("x"), default, new(null, "*")) { Caller = ann };
        Assert.Equal(_index.Ok(put).Version, _index.Ok(put).Version);
        _index.Ignores(put, IndexStatus.Ok);
        _index.Ignores(put with { Body = IndexHarness.Inline("y") }, IndexStatus.PreconditionFailed);
        var bob = new IndexCaller(null, 0, IndexCaller.InvocationOf("bob", "1"));
        _index.Ignores(put with { Caller = bob }, IndexStatus.PreconditionFailed);

        NewBody again = _index.Chunked() with { ETag = put.Body.ETag };
        _index.Ok(put with { Body = again });
        Assert.Equal([again.Stored!.Id], _index.Trash);
        var delete = new DeleteObjects(_index.Ref, [new("k")]) { Caller = bob };
        Assert.Equal(_index.Ok(delete).Deleted[0], _index.Ok(delete).Deleted[0]);
    }

    [Theory]
    [InlineData("roles")]
    [InlineData("keys")]
    [InlineData("policy")]
    public void A_write_that_was_authorized_before_a_change_must_be_sent_again(string change)
    {
        _index.Ok(new PutAccessKey(new("id", "secret", "ann")));
        var put = new PutObject(_index.Ref, "k", _index.Chunked()) { Caller = new(AccessStamp.Read(_index.Store), 0) };
        if (change == "roles") { Apply(new KvCommand.RoleAdd("role")); }
        else if (change == "keys") { _index.Ok(new DeleteAccessKey("id")); }
        else { _index.Ok(new SetDocument(_index.Ref, BucketDocument.Policy, "{}"u8.ToArray())); }
        _index.Ignores(put, IndexStatus.AccessChanged);
        _index.Ok(put with { Bucket = _index.Ref, Caller = new(AccessStamp.Read(_index.Store), 0) });
    }

    [Fact]
    public void A_new_bucket_inherits_nothing_from_one_with_its_name()
    {
        BucketRef old = _index.Ref;
        _index.Ok(new SetDocument(old, BucketDocument.Cors, "rules"u8.ToArray()));
        _index.Ok(new SetVersioning(_index.Ref, true));
        VersionId? marker = _index.Delete("k").Marker;
        _index.Ignores(new DeleteBucket(_index.Ref), IndexStatus.BucketNotEmpty);
        _index.Ignores(new CreateBucket("b"), IndexStatus.AlreadyExists);
        _index.Delete("k", marker);
        _index.Ok(new DeleteBucket(_index.Ref));
        Assert.Equal("H", _index.RowKinds);
        _index.Ok(new CreateBucket("b"));
        _index.Ignores(new PutObject(old, "k", IndexHarness.Inline("x")), IndexStatus.NoSuchBucket);
    }

    [Fact]
    public void A_bucket_is_not_empty_after_a_write_in_the_same_entry()
    {
        _index.Apply(new PutObject(_index.Ref, "k", IndexHarness.Inline("x")).ToBytes(), finishes: false);
        Assert.Equal(IndexStatus.BucketNotEmpty, _index.Do(new DeleteBucket(_index.Ref)).Status);
    }

    [Fact]
    public void A_copy_checks_its_source_and_replaces_only_what_it_names()
    {
        _index.Put("k", settings: new([new("h", "1")], [new("t", "1")]));
        var copy = new CopyObject(_index.Ref, "c", "k") { Settings = new([new("h", "2")]), ReplacesHeaders = true };
        var unchanged = new Conditions(IfModifiedSince: _index.Wall / 1000);
        _index.Ignores(copy with { SourceConditions = unchanged }, IndexStatus.PreconditionFailed);
        _index.Ignores(copy with { SourceVersion = new(99) }, IndexStatus.NoSuchVersion);
        _index.Ok(copy);
        Assert.Equal(("2", "1"), (_index.Find("c")!.Headers[0].Value, _index.Find("c")!.Tags[0].Value));
    }

    [Fact]
    public void Without_space_only_deletions_work()
    {
        _index.Put("k");
        var put = new PutObject(_index.Ref, "k", IndexHarness.Inline("y"));
        var delete = new DeleteObjects(_index.Ref, [new("k")]);
        Assert.True(_index.Machine.NeedsQuota(put.ToBytes()));
        Assert.False(_index.Machine.NeedsQuota(delete.ToBytes()));
        Assert.Equal(CommandUrgency.FreesSpace, _index.Machine.UrgencyOf(delete.ToBytes()));
        Apply(new KvCommand.Alarm(true, 1, KvAlarmType.NoSpace));
        _index.Ignores(put, IndexStatus.NoSpace);
        _index.Ok(delete);
        Assert.Null(_index.Find("k"));
    }

    [Fact]
    public void A_listing_reads_neither_hidden_keys_nor_the_inside_of_a_common_prefix()
    {
        _index.Ok(new SetVersioning(_index.Ref, true));
        for (int i = 0; i < 300; i++)
        {
            _index.Put($"gone/{i}");
            _index.Delete($"gone/{i}");
            _index.Put($"kept/{i}");
        }

        var store = (CheckedStore)_index.Store;
        long before = store.BytesMoved;
        Assert.Equal(["kept/"], Listings.Objects(store, _index.Bucket, new(Delimiter: "/")).Prefixes);
        Assert.Equal(["gone/", "kept/"], Listings.Versions(store, _index.Bucket, new(Delimiter: "/")).Prefixes);
        Assert.False(Listings.Objects(store, _index.Bucket, new(Max: 0)).IsTruncated);
        Assert.InRange(store.BytesMoved - before, 1, 500);
    }

    private void Apply(KvCommand command)
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        _index.Apply(bytes.ToArray());
    }
}
