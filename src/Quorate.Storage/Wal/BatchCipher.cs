using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>
/// Encrypts and decrypts the records of write-ahead log batches. The checksum in the batch header covers the
/// ciphertext, so recovery can find the end of the log without decrypting anything. A returned span is valid until the
/// next call.
/// </summary>
internal sealed class BatchCipher(IRecordCipher cipher) : IDisposable
{
    private const int AssociatedDataBytes = 68; // The header without its two checksums.
    private const int MaxRetainedBytes = 8 * 1024 * 1024;

    private readonly ByteWriter _buffer = new();

    /// <summary>Returns null if the disk is not encrypted.</summary>
    public static BatchCipher? CreateIfEncrypted(IFileSystem files) =>
        files.NewCipher(RecordFile.Log) is { } cipher ? new(cipher) : null;

    /// <summary>Returns the header, the encrypted records and the padding, ready for a single write.</summary>
    public ReadOnlySpan<byte> Encrypt(in BatchHeader header, ReadOnlySpan<byte> records, int paddedBytes)
    {
        _buffer.Clear(MaxRetainedBytes);
        Span<byte> batch = _buffer.Reserve(paddedBytes);
        Span<byte> body = batch.Slice(BatchHeader.Bytes, (int)header.BodyBytes);
        header.WriteTo(batch);
        cipher.Encrypt(records, batch[..AssociatedDataBytes], body);
        (header with { BodyCrc = Crc32C.Compute(body) }).WriteTo(batch);
        batch[(BatchHeader.Bytes + body.Length)..].Clear();
        return batch;
    }

    /// <summary>Returns false if the body fails authentication.</summary>
    public bool TryDecrypt(BatchHeader header, scoped ReadOnlySpan<byte> body, out ReadOnlySpan<byte> records)
    {
        records = default;
        if (body.Length < IRecordCipher.Overhead) { return false; }
        Span<byte> associatedData = stackalloc byte[BatchHeader.Bytes];
        header.WriteTo(associatedData);
        _buffer.Clear(MaxRetainedBytes);
        Span<byte> plaintext = _buffer.Reserve(body.Length - IRecordCipher.Overhead);
        if (!cipher.TryDecrypt(body, associatedData[..AssociatedDataBytes], plaintext)) { return false; }
        records = plaintext;
        return true;
    }

    public void Dispose() => cipher.Dispose();
}
