using Quorate.Node;

namespace Quorate.Doors.Shards;

/// <summary>Names the caller of the requests that this thread makes until disposal. Null changes nothing.</summary>
internal readonly ref struct CallerScope
{
    private readonly bool _isSet;

    public CallerScope(IInlineCaller? caller)
    {
        _isSet = caller is not null;
        if (_isSet) { DoorThread.Caller = caller; }
    }

    public void Dispose()
    {
        if (_isSet) { DoorThread.Caller = null; }
    }
}
