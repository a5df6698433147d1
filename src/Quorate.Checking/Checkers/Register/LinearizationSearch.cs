using Quorate.Core;

namespace Quorate.Checking.Checkers;

/// <summary>
/// Searches for a linearization of one register, even if values repeat. This is Wing and Gong's depth-first search with
/// Lowe's memoization ("Testing for linearizability", 2017). The calls and returns are the nodes of a linked list in
/// time order. Placing an operation appends it to the linearization and unlinks its nodes. The worst case is
/// exponential, so the search is bounded.
/// </summary>
internal sealed class LinearizationSearch
{
    private readonly RegisterOperation[] _operations;
    private readonly int[] _callNode;
    private readonly int[] _returnNode;
    private readonly int[] _operationAt; // For each node: the operation's index for a call, or -1 for a return.
    private readonly int[] _next;
    private readonly int[] _previous;
    private readonly int _head; // The sentinel node of the circular linked list.

    // For each operation of unknown outcome: the index of the previous identical operation of unknown outcome, or -1.
    // The two are interchangeable, so the search always places the earlier operation first.
    private readonly int[] _earlierDuplicate;
    private readonly bool[] _isPlaced;

    // A random code for each operation. The XOR of the codes identifies the set of operations that are already
    // linearized ("placed"), as in Zobrist hashing.
    private readonly UInt128[] _hashCodes;
    private readonly HashSet<(UInt128 Placed, int Value)> _visited = [];
    private readonly Stack<(int Operation, int Value, bool IsForced)> _path = new();
    private readonly long[] _returnTime; // For each node: the time of a return, or -1 for a call.

    // The latest return time at which the search had to backtrack, or -1.
    private long _latestBacktrackTime = -1;
    private UInt128 _placedHash;
    private int _value;
    private int _unplacedReturns;

    private LinearizationSearch(RegisterOperation[] operations)
    {
        int count = operations.Length;
        _operations = operations;
        var events = new List<(long Time, int Kind, int Operation)>(count * 2);
        for (int i = 0; i < count; i++)
        {
            // At equal times a call sorts before a return, so the operations count as concurrent.
            events.Add((operations[i].Invoked, 0, i));
            if (!operations[i].IsUnknown) { events.Add((operations[i].Returned, 1, i)); }
        }

        events.Sort();
        _unplacedReturns = operations.Count(o => !o.IsUnknown);
        _head = events.Count;
        _next = new int[_head + 1];
        _previous = new int[_head + 1];
        _operationAt = new int[_head];
        _returnTime = new long[_head];
        _callNode = new int[count];
        _returnNode = new int[count];
        Array.Fill(_returnNode, -1);
        for (int i = 0; i < _head; i++)
        {
            _next[i] = i + 1;
            _previous[i + 1] = i;
            (long time, int kind, int operation) = events[i];
            _operationAt[i] = kind == 0 ? operation : -1;
            _returnTime[i] = kind == 0 ? -1 : time;
            if (kind == 0) { _callNode[operation] = i; } else { _returnNode[operation] = i; }
        }

        _next[_head] = _head == 0 ? _head : 0;
        _previous[0] = _head;
        var random = new Prng(1);
        _hashCodes = new UInt128[count];
        for (int i = 0; i < count; i++) { _hashCodes[i] = new(random.Next(), random.Next()); }
        _isPlaced = new bool[count];
        _earlierDuplicate = new int[count];
        var latest = new Dictionary<(RegisterKind, int, int), int>();
        foreach (int i in Enumerable.Range(0, count).OrderBy(i => operations[i].Invoked))
        {
            RegisterOperation o = operations[i];
            _earlierDuplicate[i] =
                o.IsUnknown && latest.TryGetValue((o.Kind, o.Observed, o.Value), out int duplicate) ? duplicate : -1;
            if (o.IsUnknown) { latest[(o.Kind, o.Observed, o.Value)] = i; }
        }
    }

    /// <summary>
    /// Runs the search. The result is undecided if the search visits <paramref name="maxStates"/> states.
    /// </summary>
    public static RegisterDecision Decide(IReadOnlyList<RegisterOperation> operations, int maxStates)
    {
        var search = new LinearizationSearch([.. WithoutUnobservedUnknownWrites(operations)]);
        return new(search.Run(maxStates), search._visited.Count, search._latestBacktrackTime);
    }

    // A write of unknown outcome can be dropped if no operation observes or expects its value, unless the write might
    // explain a failed compare-and-set (a mismatch).
    private static IEnumerable<RegisterOperation> WithoutUnobservedUnknownWrites(
        IReadOnlyList<RegisterOperation> operations)
    {
        if (operations.Any(o => o.Kind == RegisterKind.Mismatch)) { return operations; }
        HashSet<int> observed = [.. operations.Where(o => o.Kind != RegisterKind.Write).Select(o => o.Observed)];
        return operations.Where(o => !o.IsUnknown || observed.Contains(o.Value));
    }

    private VerdictKind Run(int maxStates)
    {
        int node = _head;
        bool isNewState = true;
        while (true)
        {
            if (isNewState)
            {
                PlaceReadOnly();
                if (_unplacedReturns == 0) { return VerdictKind.Legal; }
                if (_visited.Count >= maxStates) { return VerdictKind.Undecided; }
                isNewState = false;
                if (_visited.Add((_placedHash, _value)))
                {
                    node = _next[_head];
                }
                else if (!Backtrack(out node))
                {
                    return VerdictKind.Violated;
                }
            }

            if (node != _head && _operationAt[node] is >= 0 and var operation)
            {
                bool isEligible = _earlierDuplicate[operation] < 0 || _isPlaced[_earlierDuplicate[operation]];
                if (isEligible && _operations[operation].TryApply(_value, out int after))
                {
                    Place(operation, after, isForced: false);
                    isNewState = true;
                }
                else
                {
                    node = _next[node];
                }
            }
            else
            {
                // The search reached a return whose call is not placed, so it must backtrack.
                if (node != _head) { _latestBacktrackTime = Math.Max(_latestBacktrackTime, _returnTime[node]); }
                if (!Backtrack(out node)) { return VerdictKind.Violated; }
            }
        }
    }

    // Placing a valid read or mismatch immediately is never worse than placing it later, so it needs no backtracking.
    private void PlaceReadOnly()
    {
        int node = _next[_head];
        while (node != _head && _operationAt[node] is >= 0 and var operation)
        {
            RegisterOperation o = _operations[operation];
            if (!o.MayWrite && o.TryApply(_value, out _))
            {
                Place(operation, _value, isForced: true);
                node = _next[_head]; // The return node is now unlinked, so more calls may be eligible.
            }
            else
            {
                node = _next[node];
            }
        }
    }

    private void Place(int operation, int after, bool isForced)
    {
        _path.Push((operation, _value, isForced));
        _placedHash ^= _hashCodes[operation];
        _isPlaced[operation] = true;
        _value = after;
        Unlink(_callNode[operation]);
        if (_returnNode[operation] < 0) { return; }
        _unplacedReturns--;
        Unlink(_returnNode[operation]);
    }

    // Undoes all steps up to and including the last placement that was not forced (PlaceReadOnly makes the forced
    // placements). The search continues at the node after that operation's call.
    private bool Backtrack(out int node)
    {
        while (_path.TryPop(out (int Operation, int Value, bool IsForced) last))
        {
            _placedHash ^= _hashCodes[last.Operation];
            _isPlaced[last.Operation] = false;
            _value = last.Value;
            if (_returnNode[last.Operation] >= 0)
            {
                _unplacedReturns++;
                Relink(_returnNode[last.Operation]);
            }

            Relink(_callNode[last.Operation]);
            node = _next[_callNode[last.Operation]];
            if (!last.IsForced) { return true; }
        }

        node = _head;
        return false;
    }

    private void Unlink(int node)
    {
        _next[_previous[node]] = _next[node];
        _previous[_next[node]] = _previous[node];
    }

    private void Relink(int node)
    {
        _next[_previous[node]] = node;
        _previous[_next[node]] = node;
    }
}
