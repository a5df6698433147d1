using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// A temporary collection of open value files (blob files), indexed by file number, which is used while tables are
/// being written or opened. Tables that point into the same file share one <see cref="ValueFile"/>. The collection
/// holds a reference to each file until the collection is disposed.
/// </summary>
internal sealed class ValueFiles(IFileSystem files, string directory) : IDisposable
{
    private readonly SortedDictionary<ulong, ValueFile> _byNumber = [];

    public IEnumerable<ValueFile> All => _byNumber.Values;

    public void Add(ValueFile file)
    {
        if (_byNumber.TryAdd(file.Number, file)) { file.Acquire(); }
    }

    public ValueFile Open(ulong number, long length)
    {
        if (!_byNumber.TryGetValue(number, out ValueFile? file))
        {
            file = ValueFile.Open(files, directory, number, length);
            _byNumber.Add(number, file);
        }

        return file.Length == length ? file : throw new CorruptFileException(file.Path, file.Length, $"it has {file.Length} bytes, a table says {length}");
    }

    public long LengthOf(ulong number) => _byNumber[number].Length;

    public void Dispose()
    {
        foreach (ValueFile file in _byNumber.Values) { file.Release(); }
        _byNumber.Clear();
    }
}
