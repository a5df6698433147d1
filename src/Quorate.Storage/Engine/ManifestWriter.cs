using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Appends edits to the manifest, each durable when <see cref="Append"/> returns, or replaces the file by a short one. Used by
/// one job at a time. Between two edits, which are seldom, the file is closed: a node may have thousands of engines.
/// </summary>
internal sealed class ManifestWriter(IFileSystem files, string directory, int replaceAtBytes)
{
    private readonly ByteWriter _buffer = new();
    private ulong _generation;
    private long _end;
    private bool _mustReplace = true;
    private long _firstEnd;

    public long Bytes => _end;

    private string FinalPath => EngineFiles.PathOf(directory, EngineFiles.Manifest);

    // Goes on with a manifest that was read and has no torn end. What was read is durable when this returns: a process that
    // was killed may have left it in the page cache only.
    public void Continue(ManifestContent content)
    {
        using (IFile file = files.Open(FinalPath, OpenMode.ReadWrite)) { file.Sync(); }
        files.SyncDirectory(directory);
        _generation = content.Generation;
        _end = content.End;
        _firstEnd = content.End;
        _mustReplace = false;
    }

    // The next new file must not be mistaken for an older one.
    public void ReplaceLater(ulong generation) => _generation = generation;

    /// <summary>Makes an edit durable.</summary>
    /// <param name="edit">The change.</param>
    /// <param name="whole">The one edit that says all, this change included; for a new file.</param>
    public void Append(ManifestEdit edit, Func<ManifestEdit> whole)
    {
        if (_mustReplace || (_end >= replaceAtBytes && _end >= 2 * _firstEnd))
        {
            Replace(whole());
            return;
        }

        using IFile file = EngineFiles.OpenExisting(files, FinalPath, OpenMode.ReadWrite);

        // After a failure nobody knows what the file holds: then a new one is written.
        _mustReplace = true;
        Encode(edit);
        file.Write(_end, _buffer.Written);
        file.Sync();
        _end += _buffer.Length;
        WriteSeal(file);
        _mustReplace = false;
    }

    // An edit is left out, so the next one must write a whole manifest.
    public void Skip() => _mustReplace = true;

    // Between two jobs: gives back the buffer.
    public void Rest() => _buffer.Clear(mostKept: 256);

    // Makes files that are there, and durable, an engine.
    public static void WriteFirst(IFileSystem files, string directory, ulong generation, ManifestEdit whole)
    {
        var writer = new ManifestWriter(files, directory, replaceAtBytes: int.MaxValue);
        writer.ReplaceLater(generation);
        writer.Append(whole, () => whole);
    }

    // A whole manifest: also what a checkpoint carries.
    public static void WriteWhole(ByteWriter buffer, ulong generation, ManifestEdit whole, IRecordCipher? cipher)
    {
        ManifestFormat.WriteHeader(buffer, generation, isEncrypted: cipher is not null);
        ManifestFormat.WriteRecord(buffer, generation, buffer.Length, whole, cipher);
    }

    private void Replace(ManifestEdit whole)
    {
        _mustReplace = true;
        string path = EngineFiles.PathOf(directory, EngineFiles.NewManifest);
        if (files.Exists(path)) { files.Delete(path); }
        _generation++;
        _buffer.Clear();
        using IRecordCipher? cipher = files.NewCipher(RecordFile.Manifest);
        WriteWhole(_buffer, _generation, whole, cipher);
        using IFile file = files.Open(path, OpenMode.Create);
        file.Write(0, _buffer.Written);
        file.Sync();
        files.Rename(path, FinalPath);
        files.SyncDirectory(directory);
        _end = _buffer.Length;
        _firstEnd = _end;
        WriteSeal(file);
        _mustReplace = false;
    }

    // Not synced, and overwritten by the next edit: it only has to be there when the edit before it rots.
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
