using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Appends edits to the manifest, or rewrites the manifest as a single edit. Only one job at a time uses the writer.
/// The writer closes the file between edits, because edits are rare and a node may have thousands of engines.
/// </summary>
internal sealed class ManifestWriter(IFileSystem files, string directory, int rewriteAtBytes)
{
    private readonly ByteWriter _buffer = new();
    private ulong _generation;

    // The offset for the next edit, a multiple of the page size. All bytes before this offset are durable.
    private long _end;
    private bool _mustRewrite = true; // False only while the file is known to hold every edit so far.

    // The file size after the last Resume or rewrite. The manifest is not rewritten because of its size until it has
    // grown to twice this size.
    private long _initialSize;

    public long Bytes => _end;

    private string FinalPath => EngineFiles.PathOf(directory, EngineFiles.Manifest);

    // Resumes appending to an existing manifest that has no torn tail. It syncs the manifest first, because a killed
    // process may have left it only in the page cache.
    public void Resume(ManifestContent content)
    {
        using (IFile file = files.Open(FinalPath, OpenMode.ReadWrite)) { file.Sync(); }
        files.SyncDirectory(directory);
        _generation = content.Generation;
        _end = content.End;
        _initialSize = content.End;
        _mustRewrite = false;
    }

    // Sets the generation that the next manifest must exceed, so that the next manifest cannot be mistaken for an older
    // manifest.
    public void SetBaseGeneration(ulong generation) => _generation = generation;

    /// <summary>Makes an edit durable.</summary>
    /// <param name="edit">The change.</param>
    /// <param name="snapshot">
    /// Returns the whole state, including this change, in case the manifest is rewritten.
    /// </param>
    public void Append(ManifestEdit edit, Func<ManifestEdit> snapshot)
    {
        if (_mustRewrite || (_end >= rewriteAtBytes && _end >= 2 * _initialSize))
        {
            Rewrite(snapshot());
            return;
        }

        using IFile file = EngineFiles.OpenExisting(files, FinalPath, OpenMode.ReadWrite);

        // After a failure the file's content is unknown, so the next Append must rewrite the file.
        _mustRewrite = true;
        Encode(edit);
        file.Write(_end, _buffer.Written);
        file.Sync();
        _end += _buffer.Length;
        WriteSeal(file);
        _mustRewrite = false;
    }

    // Records that an edit was applied in memory only, so the next Append must rewrite the whole manifest.
    public void RequireRewrite() => _mustRewrite = true;

    // Frees the buffer. No job may be using the writer.
    public void TrimBuffer() => _buffer.Clear(maxRetainedBytes: 256);

    // Writes the first manifest of a directory whose files are already durable.
    public static void WriteInitial(IFileSystem files, string directory, ulong generation, ManifestEdit snapshot)
    {
        var writer = new ManifestWriter(files, directory, rewriteAtBytes: int.MaxValue);
        writer.SetBaseGeneration(generation);
        writer.Append(snapshot, () => snapshot);
    }

    // Encodes a complete manifest with one edit. Checkpoints use this form too.
    public static void EncodeSnapshot(ByteWriter buffer, ulong generation, ManifestEdit snapshot, IRecordCipher? cipher)
    {
        ManifestFormat.WriteHeader(buffer, generation, isEncrypted: cipher is not null);
        ManifestFormat.WriteRecord(buffer, generation, buffer.Length, snapshot, cipher);
    }

    private void Rewrite(ManifestEdit snapshot)
    {
        _mustRewrite = true;
        string path = EngineFiles.PathOf(directory, EngineFiles.NewManifest);
        if (files.Exists(path)) { files.Delete(path); }
        _generation++;
        _buffer.Clear();
        using IRecordCipher? cipher = files.NewCipher(RecordFile.Manifest);
        EncodeSnapshot(_buffer, _generation, snapshot, cipher);
        using IFile file = files.Open(path, OpenMode.Create);
        file.Write(0, _buffer.Written);
        file.Sync();
        files.Rename(path, FinalPath);
        files.SyncDirectory(directory);
        _end = _buffer.Length;
        _initialSize = _end;
        WriteSeal(file);
        _mustRewrite = false;
    }

    // A seal is an empty record that marks the preceding edit as durable, which lets recovery distinguish later damage
    // to that edit from a torn write. The seal is not synced, and the next edit overwrites it.
    private void WriteSeal(IFile file)
    {
        Encode(edit: null);
        file.Write(_end, _buffer.Written);
    }

    private void Encode(ManifestEdit? edit)
    {
        using IRecordCipher? cipher = files.NewCipher(RecordFile.Manifest);
        _buffer.Clear();
        ManifestFormat.WriteRecord(_buffer, _generation, _end, edit, cipher);
    }
}
