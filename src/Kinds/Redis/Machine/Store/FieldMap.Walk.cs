using Quorate.Core;

namespace Quorate.Redis.Machine;

internal sealed partial class FieldMap
{
    /// <summary>Goes through the fields.</summary>
    internal sealed class Walk : IDisposable
    {
        private readonly FieldMap _map;
        private readonly ICursor? _cursor;
        private readonly List<(ulong Hash, int Offset)>? _places;
        private int _turn;
        private bool _isBegun;
        private int _offset;
        private Range _fieldAt;
        private Range _valueAt;

        /// <summary>Begins at the first field whose hash is at least this; of a small collection with all, in order of insertion.</summary>
        public Walk(FieldMap map, ulong from)
        {
            _map = map;
            if (!map.HasRows) { return; }
            StoreRows.Element(map._row, map.Entry.Head.Rows, Kind, Math.Min(from, 1UL << StoreRows.HashBits), default);
            _cursor = Open();
        }

        /// <summary>Begins behind a field, in order of the hashes.</summary>
        public Walk(FieldMap map, byte[]? after)
        {
            _map = map;
            if (!map.HasRows)
            {
                _places = map.Sorted(after);
                return;
            }

            StoreRows.Element(map._row, map.Entry.Head.Rows, Kind, after is null ? 0 : map.HashOf(after), after);
            if (after is not null) { map._row.U8(0); }
            _cursor = Open();
        }

        /// <summary>The field it stands on.</summary>
        public ReadOnlySpan<byte> Field =>
            _cursor is null ? _map._body.Written[_fieldAt] : StoreRows.HashedElementIn(_cursor.Key);

        /// <summary>Its value.</summary>
        public ReadOnlySpan<byte> Value => _cursor is null ? _map._body.Written[_valueAt] : _cursor.Value;

        /// <summary>Its place in the order; of a small collection only if that was asked for.</summary>
        public ulong Hash => _cursor is not null ? StoreRows.HashedElementIn(_cursor.Key, out _) : _places is not null ? _places[_turn - 1].Hash : 0;

        /// <summary>Moves to the next one. False at the end.</summary>
        public bool Next()
        {
            if (_cursor is not null)
            {
                bool isValid = _isBegun ? _cursor.Next() : _cursor.SeekFirst();
                _isBegun = true;
                while (isValid && IsHidden()) { isValid = _cursor.Next(); }
                return isValid;
            }

            if (_places is not null)
            {
                if (_turn == _places.Count) { return false; }
                _offset = _places[_turn++].Offset;
            }

            var reader = new ByteReader(_map._body.Written[_offset..]);
            if (reader.Remaining == 0) { return false; }
            int length = reader.Bytes().Length;
            _fieldAt = (_offset + reader.Offset - length)..(_offset + reader.Offset);
            length = reader.Bytes().Length;
            _offset += reader.Offset;
            _valueAt = (_offset - length).._offset;
            return true;
        }

        /// <summary>Which of two that are in order stands first.</summary>
        public int CompareTo(Walk other) => Compare(Hash, Field, other.Hash, other.Field);

        /// <inheritdoc/>
        public void Dispose() => _cursor?.Dispose();

        private bool IsHidden() => _map.Expired.Hidden > 0 && _map.Expired.Hides(new HashValue(Value).End.Deadline);

        private ICursor Open()
        {
            byte[] lower = _map._row.ToArray();
            StoreRows.Elements(_map._row, _map.Entry.Head.Rows, Kind + 1);
            return _map.Data.Store.OpenCursor(lower, _map._row.Written);
        }
    }
}
