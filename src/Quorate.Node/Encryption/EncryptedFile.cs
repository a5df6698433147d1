using System.Buffers;
using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Node.Encryption;

/// <summary>
/// A file that is written once, sequentially, and encrypted in pages (see DESIGN.md). A 4 KiB header identifies the
/// file's key. Each page stores an AES-GCM nonce and tag before its ciphertext, and the page number is the associated
/// data. Several threads may read the file concurrently.
/// </summary>
/// <remarks>
/// A read that reaches a corrupt page throws <see cref="CorruptFileException"/> with the plaintext offset of that page.
/// The buffer then contains the bytes before that offset.
/// </remarks>
/// <param name="file">The underlying file, which contains the ciphertext.</param>
/// <param name="keys">The directory's keys.</param>
/// <param name="mode">How the file was opened.</param>
/// <param name="hasLargePages">
/// True if a new file gets pages of 16 KiB instead of 4 KiB. For an existing file, the first read replaces this value
/// with the value in the header.
/// </param>
internal sealed class EncryptedFile(IFile file, DataKeys keys, OpenMode mode, bool hasLargePages) : IFile
{
    private const int HeaderBytes = 4096;
    private const int LargePagesOffset = 8 + DataKeys.ReferenceBytes;
    private const int ChecksumOffset = HeaderBytes - sizeof(uint);
    private const int BufferBytes = 256 * 1024;
    private const string Role = "quorate pages";

    private bool _hasLargePages = hasLargePages;
    private FileKey? _key;
    private byte[]? _lastPage; // The plaintext of the last, partial page. Only a writer has this buffer.
    private long _writtenBytes;
    private bool _isSynced;

    public string Path => file.Path;

    public long Length => PlainLengthOf(Math.Max(0, file.Length - HeaderBytes));

    private static ReadOnlySpan<byte> Magic => "QRLMENC1"u8;

    private int PageBytes => _hasLargePages ? 16 * 1024 : 4096;

    private int PlainPageBytes => PageBytes - FileKey.Overhead;

    private int PagesPerCall => (BufferBytes - HeaderBytes) / PageBytes;

    public int Read(long offset, Span<byte> buffer)
    {
        // Reading the first page also verifies the header again, so that a scrub detects a corrupt header.
        FileKey? key = offset < PlainPageBytes ? ReadHeader() : Volatile.Read(ref _key) ?? ReadHeader();
        if (key is null) { return 0; }
        int total = 0;
        long retriedPage = -1;
        while (total < buffer.Length)
        {
            long position = offset + total;
            int wanted =
                Math.Min(buffer.Length - total, (PagesPerCall * PlainPageBytes) - (int)(position % PlainPageBytes));
            bool isIntact = TryReadPages(key, position, buffer.Slice(total, wanted), out int count);
            total += count;
            if (isIntact && count < wanted) { break; }
            if (isIntact) { continue; }

            // A bit may have flipped in the page cache, so the page is read a second time, from the disk.
            long page = (position + count) / PlainPageBytes;
            if (page == retriedPage)
            {
                throw new CorruptFileException(Path, page * PlainPageBytes, "an encrypted page fails authentication");
            }

            retriedPage = page;
            file.DropPageCache(StartOf(page), PageBytes);
        }

        return total;
    }

    public void DropPageCache(long offset, long length)
    {
        long from = offset < PlainPageBytes ? 0 : StartOf(offset / PlainPageBytes);
        file.DropPageCache(from, EndOf(offset + length) - from);
    }

    public void Prefetch(long offset, long length)
    {
        long from = StartOf(offset / PlainPageBytes);
        file.Prefetch(from, EndOf(offset + length) - from);
    }

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        // An append rewrites the last page. After a sync, a power failure during that rewrite could corrupt bytes that
        // were already durable.
        Invariant.Holds(!_isSynced, $"{Path} is written after its sync");
        _lastPage ??= BeginWriting(offset);
        Invariant.Holds(offset == _writtenBytes, $"{Path} has {_writtenBytes} bytes and is written at {offset}");
        byte[] stored = ArrayPool<byte>.Shared.Rent(BufferBytes);
        try
        {
            while (!bytes.IsEmpty)
            {
                int count =
                    Math.Min(bytes.Length, (PagesPerCall * PlainPageBytes) - (int)(_writtenBytes % PlainPageBytes));
                Append(bytes[..count], _lastPage, stored);
                bytes = bytes[count..];
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(stored);
        }
    }

    public void SetLength(long length) => throw new NotSupportedException("an encrypted file can only be appended to");

    public void Sync()
    {
        _isSynced = true;
        file.Sync();
    }

    public void Dispose()
    {
        file.Dispose();
        if (_lastPage is not null) { _key?.Dispose(); } // A reader's key belongs to the cache in DataKeys.
    }

    private static bool IsHeader(ReadOnlySpan<byte> page) => page.Length == HeaderBytes && page.StartsWith(Magic)
        && BinaryPrimitives.ReadUInt32LittleEndian(page[ChecksumOffset..]) == Crc32C.Compute(page[..ChecksumOffset]);

    private long StartOf(long page) => HeaderBytes + (page * PageBytes);

    private long EndOf(long plainEnd) => StartOf((plainEnd + PlainPageBytes - 1) / PlainPageBytes);

    private long PlainLengthOf(long stored) =>
        (stored / PageBytes * PlainPageBytes) + Math.Max(0, (stored % PageBytes) - FileKey.Overhead);

    private void WriteHeader(Span<byte> page, FileKey key)
    {
        page.Clear();
        Magic.CopyTo(page);
        key.Reference.CopyTo(page[Magic.Length..]);
        page[LargePagesOffset] = (byte)(_hasLargePages ? 1 : 0);
        BinaryPrimitives.WriteUInt32LittleEndian(page[ChecksumOffset..], Crc32C.Compute(page[..ChecksumOffset]));
    }

    // Returns false if a page fails authentication. `count` is the number of bytes read before that page or before the
    // end of the file.
    private bool TryReadPages(FileKey key, long offset, Span<byte> buffer, out int count)
    {
        long page = offset / PlainPageBytes;
        int skipped = (int)(offset % PlainPageBytes);
        int length = (int)(EndOf(offset + buffer.Length) - StartOf(page));
        Span<byte> context = stackalloc byte[sizeof(long)];
        byte[] rented = ArrayPool<byte>.Shared.Rent(length);
        try
        {
            count = 0;
            Span<byte> rest = rented.AsSpan(0, file.Read(StartOf(page), rented.AsSpan(0, length)));
            for (; rest.Length > FileKey.Overhead + skipped; page++, skipped = 0)
            {
                Span<byte> stored = rest[..Math.Min(rest.Length, PageBytes)];
                Span<byte> text = stored[FileKey.Overhead..];
                Span<byte> part = buffer.Slice(count, Math.Min(text.Length - skipped, buffer.Length - count));
                bool isWhole = part.Length == text.Length;
                BinaryPrimitives.WriteInt64LittleEndian(context, page);
                if (!key.TryDecrypt(stored, context, isWhole ? part : text)) { return false; }
                if (!isWhole) { text.Slice(skipped, part.Length).CopyTo(part); }
                count += part.Length;
                rest = rest[stored.Length..];
            }

            return true;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(rented);
        }
    }

    // Returns null for an empty file, which has no header yet.
    private FileKey? ReadHeader()
    {
        Span<byte> page = stackalloc byte[HeaderBytes];
        int count = file.Read(0, page);
        if (count == 0) { return null; }
        if (!IsHeader(page[..count]))
        {
            file.DropPageCache(0, HeaderBytes);
            if (!IsHeader(page[..file.Read(0, page)]))
            {
                throw new CorruptFileException(Path, 0, "its encryption header is missing or damaged");
            }
        }

        if (Volatile.Read(ref _key) is { } known) { return known; }
        _hasLargePages = page[LargePagesOffset] == 1;
        FileKey key = keys.FindCached(page.Slice(Magic.Length, DataKeys.ReferenceBytes), Role)
            ?? throw new CorruptFileException(Path, 0, "its data key is not in the file 'keys'");
        return Interlocked.CompareExchange(ref _key, key, null) ?? key;
    }

    // Returns the plaintext of the last, partial page. The file may already have data, because the receiver of a
    // snapshot reopens the file for each snapshot chunk.
    private byte[] BeginWriting(long offset)
    {
        byte[] lastPage = new byte[PlainPageBytes];
        if (mode != OpenMode.Create)
        {
            int tailBytes = (int)(offset % PlainPageBytes);
            if (Length != offset || Read(offset - tailBytes, lastPage.AsSpan(0, tailBytes)) != tailBytes)
            {
                throw new CorruptFileException(Path, offset, $"it has {Length} bytes, but {offset} were written");
            }

            _writtenBytes = offset;
        }

        _key ??= keys.NewKey(Role);
        return lastPage;
    }

    // Every page gets a new nonce, including the last page each time it is rewritten.
    private void Append(ReadOnlySpan<byte> bytes, Span<byte> lastPage, Span<byte> stored)
    {
        long page = _writtenBytes / PlainPageBytes;
        int tailBytes = (int)(_writtenBytes % PlainPageBytes);
        (long start, int length) = _writtenBytes == 0 ? (0, HeaderBytes) : (StartOf(page), 0);
        if (_writtenBytes == 0) { WriteHeader(stored[..HeaderBytes], _key!); }
        Span<byte> context = stackalloc byte[sizeof(long)];
        Span<byte> nonces =
            stackalloc byte[(tailBytes + bytes.Length + PlainPageBytes - 1) / PlainPageBytes * FileKey.NonceBytes];
        keys.Random(nonces);
        ReadOnlySpan<byte> plain = default;
        for (ReadOnlySpan<byte> rest = bytes; !rest.IsEmpty; page++, tailBytes = 0)
        {
            plain = rest[..Math.Min(rest.Length, PlainPageBytes - tailBytes)];
            rest = rest[plain.Length..];
            if (tailBytes > 0)
            {
                plain.CopyTo(lastPage[tailBytes..]);
                plain = lastPage[..(tailBytes + plain.Length)];
            }

            BinaryPrimitives.WriteInt64LittleEndian(context, page);
            Span<byte> target = stored.Slice(length, FileKey.Overhead + plain.Length);
            _key!.Encrypt(nonces[..FileKey.NonceBytes], plain, context, target);
            nonces = nonces[FileKey.NonceBytes..];
            length += target.Length;
        }

        file.Write(start, stored[..length]);
        plain.CopyTo(lastPage);
        _writtenBytes += bytes.Length;
    }
}
