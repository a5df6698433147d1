using System.IO.Hashing;
using System.Security.Cryptography;
using Quorate.Fixtures;
using Quorate.S3.Machine.Index;
using Xunit;

namespace Quorate.S3.Tests.Index;

public class IndexUploadTests
{
    private readonly IndexHarness _index = new();

    [Fact]
    public void A_refused_or_repeated_completion_changes_nothing()
    {
        CompleteUpload all = _index.Upload(new(_index.Ref, "k"), _index.Chunked(10), _index.Chunked(5));
        (ListedPart first, ListedPart last) = (all.Parts[0], all.Parts[1]);
        _index.Ignores(all with { Parts = [last, first] }, IndexStatus.InvalidPartOrder);
        _index.Ignores(all with { Parts = [first with { ETag = last.ETag }] }, IndexStatus.InvalidPart);
        _index.Ignores(all with { Parts = [first with { Number = 2 }] }, IndexStatus.InvalidPart);
        _index.Ignores(all with { MinPartBytes = 11 }, IndexStatus.EntityTooSmall);
        _index.Ignores(all with { Size = 16 }, IndexStatus.WrongSize);
        _index.Ignores(all with { Conditions = new("*") }, IndexStatus.NoSuchKey);

        all = all with { MinPartBytes = 10, Size = 15, Conditions = new(IfNoneMatch: "*") };
        Assert.Equal(_index.Ok(all), _index.Ok(all));
        _index.Ignores(all, IndexStatus.Ok);
        _index.Ignores(all with { Parts = [first] }, IndexStatus.NoSuchUpload);
        _index.Ignores(new AbortUpload(_index.Ref, "k", all.Upload), IndexStatus.NoSuchUpload);
        _index.Ignores(new PutPart(_index.Ref, "k", all.Upload, 1, IndexHarness.Inline("x")), IndexStatus.NoSuchUpload);
        _index.Put("k");
        _index.Ignores(all, IndexStatus.NoSuchUpload);
    }

    [Fact]
    public void Parts_are_found_by_offset_and_number_until_their_grace_period_ends()
    {
        _index.Ok(_index.Upload(new(_index.Ref, "k"), _index.Chunked(2), _index.Chunked(3), IndexHarness.Inline("x")));
        ContentRef parts = _index.Find("k")!.Content;
        _index.Delete("k");
        Assert.Equal(
            [1, 1, 3, 3, 3, 5, null],
            Enumerable.Range(0, 7).Select(at => ObjectQueries.PartAt(_index.Store, parts, at)?.Number));
        Assert.Equal(
            [null, 0, 2, 5, null],
            Enumerable.Range(0, 5).Select(number => ObjectQueries.PartByNumber(_index.Store, parts, number)?.Offset));
        _index.Pass(IndexHarness.Grace);
        Assert.Null(ObjectQueries.PartAt(_index.Store, parts, 0));
    }

    [Theory]
    [InlineData(ChecksumAlgorithm.Crc32, true)]
    [InlineData(ChecksumAlgorithm.Crc32, false)]
    [InlineData(ChecksumAlgorithm.Crc32C, true)]
    [InlineData(ChecksumAlgorithm.Crc32C, false)]
    [InlineData(ChecksumAlgorithm.Crc64Nvme, true)]
    [InlineData(ChecksumAlgorithm.Sha256, false)]
    [InlineData(ChecksumAlgorithm.Sha512, false)]
    [InlineData(ChecksumAlgorithm.XxHash128, false)]
    public void The_digests_of_an_object_follow_from_its_parts(ChecksumAlgorithm algorithm, bool isFull)
    {
        NewBody[] parts = [IndexHarness.Inline("abc"), IndexHarness.Inline(new('d', 70_001)), IndexHarness.Inline("")];
        byte[][] sums = [.. parts.Select(part => Hash(algorithm, part.Inline.ToArray()))];
        string expected = isFull
            ? Convert.ToBase64String(Hash(algorithm, [.. parts.SelectMany(static part => part.Inline.ToArray())]))
            : Convert.ToBase64String(Hash(algorithm, [.. sums.SelectMany(static sum => sum)])) + "-3";
        var create = new CreateUpload(_index.Ref, "k", default, algorithm, isFull);
        _index.Ignores(_index.Upload(create, parts), IndexStatus.InvalidPart);

        parts =
            [.. parts.Zip(sums, (part, sum) => part with { Checksum = new(algorithm, Convert.ToBase64String(sum)) })];
        CompleteUpload complete = _index.Upload(create, parts);
        _index.Ignores(complete with { Checksum = parts[0].Checksum }, IndexStatus.BadDigest);
        IndexReply reply = _index.Ok(complete with { Checksum = new(algorithm, expected) });
        Assert.Equal(("ed8f850f449b5ad80a2af40d4b6577bd-3", expected), (reply.ETag, reply.Checksum.Value));
    }

    private static byte[] Hash(ChecksumAlgorithm algorithm, byte[] bytes) => algorithm switch
    {
        ChecksumAlgorithm.Crc32 => Convert.FromHexString($"{Crc32.HashToUInt32(bytes):x8}"),
        ChecksumAlgorithm.Crc32C => Convert.FromHexString($"{Crc32.HashToUInt32(Crc32ParameterSet.Crc32C, bytes):x8}"),
        ChecksumAlgorithm.Sha256 => SHA256.HashData(bytes),
        ChecksumAlgorithm.Sha512 => SHA512.HashData(bytes),
        ChecksumAlgorithm.XxHash128 => XxHash128.Hash(bytes),
        _ => Convert.FromHexString($"{Crc64.HashToUInt64(Crc64ParameterSet.Nvme, bytes):x16}"),
    };
}
