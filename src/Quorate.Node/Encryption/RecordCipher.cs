using Quorate.Core;

namespace Quorate.Node.Encryption;

/// <summary>
/// Encrypts the records of the write-ahead log or of a manifest with AES-GCM. A stored record consists of a key
/// reference (from which the record's key can be derived), the nonce, the tag and the ciphertext.
/// </summary>
internal sealed class RecordCipher(DataKeys keys, RecordFile file) : IRecordCipher
{
    // A key is replaced after 4 GiB. That is at most 2^26 records, far below GCM's limit of 2^32 random nonces.
    private const long BytesPerKey = 4L << 30;

    private readonly string _role = file == RecordFile.Log ? "quorate log" : "quorate manifest";
    private FileKey? _writeKey;
    private FileKey? _readKey;
    private long _bytesUnderKey;

    public void Encrypt(ReadOnlySpan<byte> plain, ReadOnlySpan<byte> context, Span<byte> stored)
    {
        if (_writeKey is null || _bytesUnderKey >= BytesPerKey)
        {
            _writeKey?.Dispose();
            (_writeKey, _bytesUnderKey) = (keys.NewKey(_role), 0);
        }

        Span<byte> nonce = stackalloc byte[FileKey.NonceBytes];
        keys.Random(nonce);
        _writeKey.Reference.CopyTo(stored);
        _writeKey.Encrypt(nonce, plain, context, stored[DataKeys.ReferenceBytes..]);
        _bytesUnderKey += stored.Length;
    }

    public bool TryDecrypt(ReadOnlySpan<byte> stored, ReadOnlySpan<byte> context, Span<byte> plain)
    {
        ReadOnlySpan<byte> reference = stored[..DataKeys.ReferenceBytes];
        if (_readKey is null || !_readKey.Reference.SequenceEqual(reference))
        {
            _readKey?.Dispose();
            _readKey = keys.Find(reference, _role);
        }

        return _readKey is not null && _readKey.TryDecrypt(stored[DataKeys.ReferenceBytes..], context, plain);
    }

    public void Dispose()
    {
        _writeKey?.Dispose();
        _readKey?.Dispose();
    }
}
