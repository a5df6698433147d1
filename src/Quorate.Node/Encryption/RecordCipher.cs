using Quorate.Core;

namespace Quorate.Node.Encryption;

/// <summary>
/// Encrypts the records of the write-ahead log or of a manifest with AES-GCM. A stored record consists of a key
/// reference (from which its key is derived again), the nonce, the tag and the ciphertext.
/// </summary>
internal sealed class RecordCipher(DataKeys keys, RecordFile file) : IRecordCipher
{
    // A key is replaced after 4 GiB. That is at most 2^26 records, far below GCM's limit of 2^32 random nonces.
    private const long BytesPerKey = 4L << 30;

    private readonly string _role = file == RecordFile.Log ? "quorate log" : "quorate manifest";
    private FileKey? _writing;
    private FileKey? _reading;
    private long _written;

    public void Encrypt(ReadOnlySpan<byte> plain, ReadOnlySpan<byte> context, Span<byte> stored)
    {
        if (_writing is null || _written >= BytesPerKey)
        {
            _writing?.Dispose();
            (_writing, _written) = (keys.NewKey(_role), 0);
        }

        Span<byte> nonce = stackalloc byte[FileKey.NonceBytes];
        keys.Random(nonce);
        _writing.Reference.CopyTo(stored);
        _writing.Encrypt(nonce, plain, context, stored[DataKeys.ReferenceBytes..]);
        _written += stored.Length;
    }

    public bool TryDecrypt(ReadOnlySpan<byte> stored, ReadOnlySpan<byte> context, Span<byte> plain)
    {
        ReadOnlySpan<byte> reference = stored[..DataKeys.ReferenceBytes];
        if (_reading is null || !_reading.Reference.SequenceEqual(reference))
        {
            _reading?.Dispose();
            _reading = keys.Find(reference, _role);
        }

        return _reading is not null && _reading.TryDecrypt(stored[DataKeys.ReferenceBytes..], context, plain);
    }

    public void Dispose()
    {
        _writing?.Dispose();
        _reading?.Dispose();
    }
}
