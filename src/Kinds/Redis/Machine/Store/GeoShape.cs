namespace Quorate.Redis.Machine;

/// <summary>A circle or a rectangle on the earth in which points are looked for.</summary>
/// <param name="center">Its middle.</param>
/// <param name="width">Metres from the middle to the east and to the west.</param>
/// <param name="height">Metres to the north and to the south; null: it is a circle.</param>
internal sealed class GeoShape(GeoPoint center, double width, double? height = null)
{
    private const double HalfEquator = 20037726.37; // Metres.
    private static readonly (int East, int North)[] Around = [(0, 0), (0, 1), (0, -1), (1, 0), (-1, 0), (1, 1), (-1, 1), (1, -1), (-1, -1)];

    /// <summary>True if a point lies in it.</summary>
    /// <param name="point">The point.</param>
    /// <param name="distance">Metres from the middle.</param>
    public bool Contains(GeoPoint point, out double distance)
    {
        distance = 0;
        if (height is { } north && (point.DistanceTo(center.Latitude) > north || point.DistanceTo(center with { Latitude = point.Latitude }) > width)) { return false; }
        distance = center.DistanceTo(point);
        return height is not null || distance <= width;
    }

    /// <summary>Ranges of scores that cover it, each from the first to before the last: its middle's cell, then those around it that it touches.</summary>
    public List<(ulong First, ulong End)> Cells()
    {
        (GeoPoint least, GeoPoint most) = Bounds();
        int bits = BitsFor(height is { } north ? Math.Sqrt((width * width) + (north * north)) : width);
        while (bits > 1 && !IsCovered(least, most, bits)) { bits--; }
        (long column, long row) = (center.Column(bits), center.Row(bits));
        var cells = new List<(ulong, ulong)>();
        foreach ((int east, int up) in Around)
        {
            (GeoPoint lower, GeoPoint upper) = GeoPoint.CornersOf(column + east, row + up, bits);
            bool touches = lower.Longitude <= most.Longitude && upper.Longitude >= least.Longitude && lower.Latitude <= most.Latitude && upper.Latitude >= least.Latitude;
            if ((bits > 1 && !touches) || row + up < 0 || row + up >= 1L << bits) { continue; }
            uint wrapped = (uint)(column + east + (1L << bits)) & ((1u << bits) - 1); // The earth is round.
            ulong first = GeoPoint.ScoreOf(wrapped, (uint)(row + up), bits);
            (ulong, ulong) cell = (first, first + (1UL << (2 * (GeoPoint.ScoreBits - bits))));
            if (!cells.Contains(cell)) { cells.Add(cell); } // Of two columns each is on both sides of the other.
        }

        return cells;
    }

    // The half nearer to a pole is the wider one in degrees; a shape over a pole has all longitudes.
    private (GeoPoint Least, GeoPoint Most) Bounds()
    {
        double up = GeoPoint.DegreesNorth(height ?? width);
        double top = Math.Abs(center.Latitude) + up;
        double side = top < 90 ? GeoPoint.DegreesEast(width, top) : double.PositiveInfinity;
        return (new GeoPoint(center.Longitude - side, center.Latitude - up), new GeoPoint(center.Longitude + side, center.Latitude + up));
    }

    private bool IsCovered(GeoPoint least, GeoPoint most, int bits)
    {
        (long column, long row) = (center.Column(bits), center.Row(bits));
        GeoPoint lower = GeoPoint.CornersOf(column - 1, row - 1, bits).Least;
        GeoPoint upper = GeoPoint.CornersOf(column + 1, row + 1, bits).Most;
        return lower.Longitude <= least.Longitude && upper.Longitude >= most.Longitude && lower.Latitude <= least.Latitude && upper.Latitude >= most.Latitude;
    }

    // So many that a cell and its neighbours should be enough.
    private int BitsFor(double radius)
    {
        if (radius == 0) { return GeoPoint.ScoreBits; }
        int bits = -1;
        for (; radius < HalfEquator; radius *= 2) { bits++; }
        double latitude = Math.Abs(center.Latitude);
        return Math.Clamp(bits - (latitude > 66 ? 1 : 0) - (latitude > 80 ? 1 : 0), 1, GeoPoint.ScoreBits);
    }
}
